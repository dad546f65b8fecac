use super::*;

const VERSION: B256 = B256::ZERO;
const CALL: B256 = B256::repeat_byte(7);
const NOW: Timestamp = Timestamp::from_secs(1_000);
const LATE: Timestamp = Timestamp::from_secs(2_000);

fn logs(count: u64) -> Vec<Firing> {
    (0..count).map(Firing::example).collect()
}

fn nonce(number: u64) -> B256 {
    Firing::example(number).nonce
}

fn queue_of(firings: Vec<Firing>) -> Queue {
    let mut queue = Queue::default();
    queue.progress.taken_over.insert(VERSION);
    queue.add(firings, NOW);
    queue
}

fn due(queue: &mut Queue) -> Vec<Firing> {
    queue.review(&Timing::example(NOW)).into_iter().map(|due| due.firing).collect()
}

fn dropped(queue: &Queue, reason: DropReason) -> u64 {
    let all = queue.report(VERSION, &[]).dropped;
    all.iter().find(|dropped| dropped.reason == reason).map_or(0, |dropped| dropped.count)
}

#[test]
fn ten_logs_of_one_transaction_start_in_their_order_and_once() {
    let mut queue = queue_of(logs(10).into_iter().rev().collect());
    for number in 0..10 {
        assert_eq!(due(&mut queue), logs(10)[number as usize..]);
        assert!(queue.start(nonce(number), CALL));
        assert!(!queue.start(nonce(number), B256::ZERO), "another version starts it too");
        queue.note_delivered(nonce(number), 101);
        queue.add(logs(10), NOW);
    }
    let all_delivered = QueueReport { delivered_of_asked: [nonce(0)].into(), ..QueueReport::default() };
    assert_eq!(queue.report(VERSION, &[nonce(0)]), all_delivered);
}

#[test]
fn the_first_node_to_see_a_delivery_undone_keeps_its_trigger() {
    let mut queue = queue_of(logs(1));
    queue.progress.searched.insert(VERSION, Searched { since: Timestamp::EPOCH, time: NOW, block: 110 });
    queue.start(nonce(0), CALL);
    queue.note_delivered(nonce(0), 109);
    let before_reorg = vec![Some(queue.report(VERSION, &[nonce(0)])); 3];
    queue.reopen_undelivered(|_| false);
    queue.compare(&[nonce(0)], &before_reorg, 4, &Timing::example(LATE), Margins::STANDARD);
    assert_eq!(due(&mut queue), logs(1));
}

#[test]
fn what_does_not_fit_is_counted_once_with_its_reason() {
    let sized = |count, bytes| -> Vec<Firing> {
        let input = Bytes::from(vec![0; bytes]);
        logs(count).into_iter().map(|log| Firing { input: input.clone(), ..log }).collect()
    };
    let cases = [
        (logs(10_003), DropReason::QueueFull, 3),
        (sized(2_050, 8_192), DropReason::QueueFull, 2),
        (sized(1, 8_193), DropReason::TooLong, 1),
    ];
    for (firings, reason, count) in cases {
        let mut queue = queue_of(firings.clone());
        queue.add(firings, NOW);
        assert_eq!(dropped(&queue, reason), count, "{reason}");
    }
}

#[test]
fn a_log_that_two_versions_find_belongs_to_the_later() {
    let of_later = Firing { version_number: 2, ..Firing::example(0) };
    let mut queue = queue_of(logs(1));
    queue.add(vec![of_later.clone()], NOW);
    queue.add(logs(1), NOW);
    assert_eq!(due(&mut queue), [of_later]);
}

#[test]
fn a_log_that_passes_to_a_later_version_keeps_its_place_in_a_full_queue() {
    let mut queue = queue_of(logs(MAX_OPEN as u64));
    queue.add(vec![Firing { version_number: 2, ..Firing::example(0) }], NOW);
    assert_eq!(dropped(&queue, DropReason::QueueFull), 0);
    assert_eq!(queue.open().count(), MAX_OPEN);
}

#[test]
fn a_new_version_knows_that_a_young_log_is_left_to_the_one_before() {
    let next = Timing { version: B256::repeat_byte(2), ..Timing::example(NOW) };
    let mut queue = queue_of(logs(1));
    assert!(queue.review(&next).is_empty());
    assert!(queue.leaves_any_to_other_version(next.version));
    queue.start(nonce(0), CALL);
    assert!(!queue.leaves_any_to_other_version(next.version));
}

#[test]
fn late_ticks_become_one() {
    let tick = |number| Firing {
        cause: Cause::Tick,
        time: Timestamp::from_secs(500 + 60 * number),
        ..Firing::example(number)
    };
    let mut queue = queue_of((0..3).map(tick).collect());
    assert_eq!(due(&mut queue), [tick(2)]);
    assert_eq!(dropped(&queue, DropReason::Overtaken), 2);
}

#[test]
fn an_overdue_call_is_repeated_until_five_results_are_lost() {
    let mut queue = queue_of(logs(1));
    for output_bytes in [[None; 5], [Some(32); 5]].concat() {
        assert_eq!(due(&mut queue), logs(1));
        assert!(queue.start(nonce(0), CALL));
        assert!(due(&mut queue).is_empty());
        queue.put_back(nonce(0), output_bytes, NOW);
    }
    assert!(due(&mut queue).is_empty());
    assert_eq!(dropped(&queue, DropReason::Undeliverable), 1);
}

#[test]
fn a_repeated_trigger_knows_the_length_of_its_output() {
    let mut queue = queue_of(logs(1));
    queue.put_back(nonce(0), Some(8_000), NOW);
    assert_eq!(queue.review(&Timing::example(NOW))[0].output_bytes, 8_000);
}

#[test]
fn a_reorg_removes_a_log_moves_another_and_undoes_a_delivery() {
    let mut queue = queue_of(logs(4));
    queue.start(nonce(0), CALL);
    queue.note_delivered(nonce(0), 101);
    queue.finish(nonce(1));
    queue.start(nonce(2), CALL);
    queue.reopen_undelivered(|_| true);
    assert_eq!(due(&mut queue), [Firing::example(3)]);

    let moved = Firing { block: 101, ..Firing::example(2) };
    let found = vec![Firing::example(0), Firing::example(1), moved.clone()];
    queue.reopen_undelivered(|_| false);
    queue.remove_undone(VERSION, 90, &found);
    queue.add(found, NOW);
    assert_eq!(due(&mut queue), [Firing::example(0), moved]);
}

#[test]
fn an_ended_trigger_is_kept_while_a_search_can_find_it() {
    let standard = Margins::STANDARD;
    let fast = Margins { overlap_blocks: 60, reorg_blocks: 640 };
    for (margins, block, kept) in [(standard, 228, 2), (standard, 229, 1), (fast, 1_380, 2), (fast, 1_381, 1)]
    {
        let mut queue = queue_of(logs(2));
        queue.finish(nonce(0));
        queue.progress.searched.insert(VERSION, Searched { since: Timestamp::EPOCH, time: NOW, block });
        queue.forget_ended(5_000, margins);
        assert_eq!(queue.entries.len(), kept, "at block {block}");
    }
}

#[test]
fn one_of_four_nodes_cannot_make_another_forget_a_trigger() {
    let peer = |searched_block, open: &[B256]| {
        let open_of_asked = open.iter().copied().collect();
        Some(QueueReport { searched_block, open_of_asked, ..QueueReport::default() })
    };
    let done = || peer(106, &[]);
    let blank = || done().map(|report| QueueReport { searched_since: 1_500, ..report });
    let taking_over = || done().map(|report| QueueReport { is_taking_over: true, ..report });
    let early = Timing::example(NOW);
    let late = Timing::example(LATE);
    let next_version = Timing { version: B256::repeat_byte(2), ..late.clone() };
    let cases = [
        ("one lies", vec![done(), peer(106, &[nonce(0)])], &late, 1, 0),
        ("one lies and one is behind", vec![done(), peer(105, &[])], &late, 1, 0),
        ("one lies and two are away", vec![None], &late, 1, 0),
        ("two have ended it", vec![done(), done()], &early, 0, 0),
        ("two without a queue may be running it", vec![None, None], &early, 1, 0),
        ("two without a queue have skipped it", vec![None, None], &late, 0, 1),
        ("two have lost their stores", vec![blank(), blank()], &late, 0, 1),
        ("two new ones may still get it", vec![taking_over(), taking_over()], &next_version, 1, 0),
        ("two new ones have not got it", vec![done(), done()], &next_version, 0, 1),
    ];
    for (case, reports, timing, open_count, dropped_count) in cases {
        let mut queue = queue_of(logs(1));
        let asked = queue.to_compare(106, 10, Margins::STANDARD);
        queue.compare(&asked, &reports, 4, timing, Margins::STANDARD);
        assert_eq!(queue.open().count(), open_count, "{case}");
        assert_eq!(dropped(&queue, DropReason::TooFewNodes), dropped_count, "{case}");
    }
}
