use super::*;

#[test]
fn a_range_is_split_at_the_ends_of_parts() {
    let parts = [10, 0, 20].map(|size| Part { key: [0; 32], size, extents: Vec::new() });
    for (wanted, expected) in [
        (0..u64::MAX, vec![(10, 0..10), (20, 0..20)]),
        (9..11, vec![(10, 9..10), (20, 0..1)]),
        (10..12, vec![(20, 0..2)]),
        (30..40, vec![]),
    ] {
        let shares = split_among_parts(parts.to_vec(), &wanted);
        let found: Vec<_> = shares.into_iter().map(|share| (share.part.size, share.range)).collect();
        assert_eq!(found, expected, "{wanted:?}");
    }
}

#[test]
fn a_window_ends_with_a_block_or_with_the_range() {
    assert_eq!(first_blocks(&(5..9 * BLOCK), 2), 5..2 * BLOCK);
    assert_eq!(first_blocks(&(BLOCK..9 * BLOCK), 1), BLOCK..2 * BLOCK);
    assert_eq!(first_blocks(&(5..7), 2), 5..7);
}

#[test]
fn a_stream_reads_further_ahead_only_while_it_is_taken_quickly_and_memory_is_free() {
    // Windows taken, milliseconds after each, free MiB, and the windows that are then fetched at once.
    for (taken, pause_millis, free_mib, expected) in [
        (0, 0, 48, 4),
        (2, 10, 48, 6),
        (100, 10, 48, 12),
        (100, 1_000, 48, 5),
        (100, 10, 16, 1),
        (100, 10, 0, 1),
    ] {
        let mut demand = Demand::default();
        let mut now = Instant::now();
        for _ in 0..taken {
            demand.note_taken(now);
            now += std::time::Duration::from_millis(pause_millis);
        }
        let windows = (0..100).take_while(|untaken| demand.wants_another(*untaken, free_mib << 20, now));
        assert_eq!(windows.count(), expected, "{taken} windows, {pause_millis} ms, {free_mib} MiB");
    }
}

#[tokio::test]
async fn a_fetch_runs_by_itself_and_has_ended_when_it_is_dropped() {
    let (started, mut signs) = tokio::sync::mpsc::unbounded_channel();
    let fetch = Fetch::start(Box::pin(async move {
        started.send(()).unwrap();
        std::future::pending().await
    }));
    signs.recv().await.unwrap();
    assert!(!signs.is_closed());
    drop(fetch);
    assert!(signs.is_closed());
}
