use iono_primitives::CloseReason;

use super::*;
use crate::fixtures::{NOW, container, exit, market};

fn end(id: u64, stopped_at: u64) -> EndedLease {
    EndedLease { id, name: None, provider: 3, is_replica: false, reason: CloseReason::Expired, stopped_at }
}

/// Records a look as a new process would.
fn look(history: &mut History, market: &Market) -> Vec<u64> {
    *history = serde_json::from_value(serde_json::to_value(&*history).unwrap()).unwrap();
    history.record(market).iter().map(|end| end.id).collect()
}

#[test]
fn each_end_is_reported_once_but_not_the_past_before_the_first_look() {
    let mut history = History::default();
    let mut market = market();
    market.ends = (100..1_100).map(|id| end(id, NOW - DAY - 1)).collect();
    market.ends.push(end(1, NOW - DAY));
    market.ends.push(EndedLease { is_replica: true, ..end(2, NOW) });
    assert_eq!(look(&mut history, &market), [1]);
    assert!(look(&mut history, &market).is_empty());
    assert!(history.knows_end(100) && history.knows_end(2));

    // Nobody looks for a month. Lease 14 begins and ends in that time, and lease 12 had been paused for long.
    market.now += 30 * DAY;
    market.leases.clear();
    market.ends.extend([end(12, NOW - 2 * DAY), end(14, NOW + DAY)]);
    assert_eq!(look(&mut history, &market), [12, 14]);
    assert!(look(&mut history, &market).is_empty());
}

#[test]
fn an_end_has_the_name_that_its_lease_had() {
    let mut history = History::default();
    let mut market = market();
    market.leases[0].health.name = Some("shop".into());
    history.record(&market);
    market.leases.clear();
    market.ends.push(end(12, NOW));
    assert_eq!(history.record(&market)[0].name.as_deref(), Some("shop"));
}

#[test]
fn crashes_within_an_hour_of_each_other_are_one_series() {
    let mut history = History::default();
    for (now, crashed_at, expected_since) in [
        (NOW, NOW - 2 * DAY, None),
        (NOW + 60, NOW + 30, Some(NOW + 60)),
        (NOW + HOUR, NOW + 900, Some(NOW + 60)),
        (NOW + 2 * HOUR - 1, NOW + 900, Some(NOW + 60)),
        (NOW + 2 * HOUR, NOW + 900, None),
        // This one has happened days before the look.
        (NOW + 9 * DAY, NOW + DAY, Some(NOW + 9 * DAY)),
        (NOW + 10 * DAY, NOW + 9 * DAY + 1, Some(NOW + 10 * DAY)),
    ] {
        let mut market = Market { now, ..market() };
        container(&mut market.leases[0]).last_exit = exit(1, crashed_at);
        look(&mut history, &market);
        assert_eq!(history.crashing_since(12, now), expected_since, "after {} s", now - NOW);
    }
}

#[test]
fn a_crash_is_news_on_an_advanced_devnet() {
    let now = NOW + 8 * DAY;
    let mut market = Market { now, clock_offset: std::time::Duration::from_secs(8 * DAY), ..market() };
    container(&mut market.leases[0]).last_exit = exit(1, NOW - 30);
    let mut history = History::default();
    look(&mut history, &market);
    assert_eq!(history.crashing_since(12, now), Some(now));
}
