use iono_primitives::{CloseReason, ProviderId};

use super::*;
use crate::fixtures::{NOW, container, exit, market};

const SECOND: Duration = Duration::from_secs(1);

fn end(id: u64, stopped_at: Timestamp) -> EndedLease {
    EndedLease {
        id: LeaseId(id),
        name: None,
        provider: ProviderId(3),
        is_replica: false,
        reason: CloseReason::Expired,
        stopped_at,
    }
}

/// Records a look as a new process would.
fn look(history: &mut History, market: &Market) -> Vec<u64> {
    *history = serde_json::from_value(serde_json::to_value(&*history).unwrap()).unwrap();
    history.record(market).iter().map(|end| end.id.0).collect()
}

#[test]
fn each_end_is_reported_once_but_not_the_past_before_the_first_look() {
    let mut history = History::default();
    let mut market = market();
    market.ends = (100..1_100).map(|id| end(id, NOW - days(1) - SECOND)).collect();
    market.ends.push(end(1, NOW - days(1)));
    market.ends.push(EndedLease { is_replica: true, ..end(2, NOW) });
    assert_eq!(look(&mut history, &market), [1]);
    assert!(look(&mut history, &market).is_empty());
    assert!(history.knows_end(LeaseId(100)) && history.knows_end(LeaseId(2)));

    // Nobody looks for a month. Lease 14 begins and ends in that time, and lease 12 had been paused for long.
    market.now += days(30);
    market.leases.clear();
    market.ends.extend([end(12, NOW - days(2)), end(14, NOW + days(1))]);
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
        (NOW, NOW - days(2), None),
        (NOW + Duration::from_secs(60), NOW + Duration::from_secs(30), Some(NOW + Duration::from_secs(60))),
        (NOW + Duration::from_hours(1), NOW + Duration::from_secs(900), Some(NOW + Duration::from_secs(60))),
        (
            NOW + Duration::from_hours(2) - SECOND,
            NOW + Duration::from_secs(900),
            Some(NOW + Duration::from_secs(60)),
        ),
        (NOW + Duration::from_hours(2), NOW + Duration::from_secs(900), None),
        // This one has happened days before the look.
        (NOW + days(9), NOW + days(1), Some(NOW + days(9))),
        (NOW + days(10), NOW + days(9) + SECOND, Some(NOW + days(10))),
    ] {
        let mut market = Market { now, ..market() };
        container(&mut market.leases[0]).last_exit = exit(1, crashed_at);
        look(&mut history, &market);
        assert_eq!(history.crashing_since(LeaseId(12), now), expected_since, "at {now}");
    }
}

#[test]
fn a_crash_is_news_on_an_advanced_devnet() {
    let now = NOW + days(8);
    let mut market = Market { now, clock_offset: days(8), ..market() };
    container(&mut market.leases[0]).last_exit = exit(1, NOW - Duration::from_secs(30));
    let mut history = History::default();
    look(&mut history, &market);
    assert_eq!(history.crashing_since(LeaseId(12), now), Some(now));
}
