use alloy::primitives::Address;

use super::*;

const TRANSACTION: B256 = B256::repeat_byte(1);
const ADA: B256 = B256::repeat_byte(2);
const GRACE: B256 = B256::repeat_byte(3);
const TRIGGER: Trigger = Trigger::Log { address: Address::ZERO, event: B256::ZERO };

/// The nonces of one transaction's logs with these first topics, which have passed a filter for the `allowed`.
fn nonces(allowed: &[B256], logs: &[B256]) -> Vec<B256> {
    let source = Source::new(TRIGGER, Topics([allowed.to_vec(), Vec::new(), Vec::new()]));
    let mut nonces = LogNonces::default();
    logs.iter().map(|topic| nonces.next(&source, TRANSACTION, &[B256::ZERO, *topic])).collect()
}

#[test]
fn without_a_filter_a_log_has_the_released_nonce() {
    let released = |place: u32| TRIGGER.nonce(&[TRANSACTION.as_slice(), &place.to_be_bytes()].concat());
    assert_eq!(nonces(&[], &[ADA, GRACE]), [released(0), released(1)]);
}

#[test]
fn a_log_has_a_nonce_of_its_own_whichever_filter_finds_it() {
    let all = nonces(&[ADA, GRACE], &[ADA, GRACE, ADA]);
    assert!(all[0] != all[1] && all[0] != all[2], "{all:?}");
    assert_eq!(nonces(&[ADA], &[ADA, ADA]), [all[0], all[2]]);
    assert_eq!(nonces(&[GRACE], &[GRACE]), [all[1]]);
}

#[test]
fn a_filter_is_not_searched_beside_the_same_trigger_without_one() {
    let for_ada = Topics([vec![ADA], Vec::new(), Vec::new()]);
    let sources = [
        Source::new(TRIGGER, Topics::default()),
        Source::new(TRIGGER, for_ada.clone()),
        Source::new(Trigger::Log { address: Address::ZERO, event: GRACE }, for_ada),
    ];
    assert_eq!(sources.each_ref().map(|source| source.is_covered_by(&sources)), [false, true, false]);
}

#[test]
fn a_search_catches_up_on_a_day_in_parts() {
    let cases = [
        ("the next block", 1_001, Some(995..=1_001)),
        ("an outage", 5_000, Some(995..=1_256)),
        ("an outage of more than a day", 17_200, Some(9_995..=10_256)),
        ("a re-org has shortened the chain", 990, Some(985..=990)),
        ("the RPC is far behind", 900, None),
    ];
    for (case, confirmed_block, blocks) in cases {
        assert_eq!(window(1_000, confirmed_block, Margins::STANDARD, false, 7_200), blocks, "{case}");
    }
}

#[test]
fn a_search_repeats_the_margins_of_a_fast_chain() {
    let margins = Margins { overlap_blocks: 60, reorg_blocks: 640 };
    let cases = [
        ("after a rest", 1_150, false, Some(941..=1_150)),
        ("after a re-org of a minute", 700, true, Some(61..=700)),
        ("the RPC is far behind", 300, false, None),
    ];
    for (case, confirmed_block, is_after_reorg, blocks) in cases {
        assert_eq!(window(1_000, confirmed_block, margins, is_after_reorg, 432_000), blocks, "{case}");
    }
}

#[test]
fn only_logs_and_near_ticks_cut_a_rest_short() {
    let hourly = || Trigger::Cron { schedule: "0 * * * *".to_owned(), input: String::new() };
    let cases = [
        ("draws", vec![Trigger::Random(5)], 3_590, None),
        ("a far tick", vec![hourly()], 1_000, None),
        ("a near tick", vec![hourly()], 3_570, Some(3_600)),
        ("a tick that has fired", vec![hourly()], 3_600, None),
        ("logs before a tick", vec![hourly(), TRIGGER], 3_570, Some(3_572)),
        ("a tick before logs", vec![hourly(), TRIGGER], 3_599, Some(3_600)),
    ];
    for (case, triggers, head_time, next_time) in cases {
        let sources: Vec<_> =
            triggers.into_iter().map(|trigger| Source::new(trigger, Topics::default())).collect();
        let found = next_search_time(&sources, Timestamp::from_secs(head_time));
        assert_eq!(found, next_time.map(Timestamp::from_secs), "{case}");
    }
}

#[test]
fn an_ended_version_is_searched_until_its_last_logs_are_found() {
    let cases = [
        ("before its last deadline", 990, 995, true),
        ("after an outage", 0, 5_000, true),
        ("once it has caught up", 1_001, 1_002, false),
        ("when its logs are too old", 0, 1_001 + MAX_WAIT.as_secs(), false),
    ];
    for (case, caught_up_at, now, goes_on) in cases {
        let at = Timestamp::from_secs;
        assert_eq!(goes_on_after_end(at(1_000), at(caught_up_at), at(now)), goes_on, "{case}");
    }
}
