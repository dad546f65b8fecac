//! The record of accesses on a store in memory.

use alloy::primitives::Address;
use iono_lease_api::Action;
use iono_time::HOUR;

use super::*;

const LEASE: LeaseId = LeaseId(7);

async fn empty_log() -> AccessLog {
    let store = iono_database::connect("sqlite::memory:", "provider").await.unwrap();
    AccessLog::new(store, CancellationToken::new())
}

/// Shuts the log down, and opens another one on its store.
async fn restart(log: AccessLog) -> AccessLog {
    log.shutdown.cancel();
    log.save_regularly(List::Allowed, SAVE_ALLOWED_EVERY).await;
    log.save_regularly(List::Refused, SAVE_REFUSED_EVERY).await;
    let log = AccessLog::new(log.store, CancellationToken::new());
    log.prune(&HashSet::new(), Timestamp::now()).await.unwrap();
    log
}

fn allowed(action: Action, at: u64) -> AccessRecord {
    AccessRecord {
        at,
        peer: "192.0.2.1:4000".parse().unwrap(),
        lease: LEASE,
        action,
        outcome: Outcome::Allowed,
        wallet: None,
        account: Some(Address::repeat_byte(1)),
        key: None,
    }
}

fn refused(code: &str, at: u64) -> AccessRecord {
    AccessRecord { outcome: Outcome::Refused(code.to_owned()), account: None, ..allowed(Action::Shell, at) }
}

#[tokio::test]
async fn equal_requests_of_an_hour_share_an_entry_also_over_a_restart() {
    let shell = allowed(Action::Shell, 10);
    for (second, counts) in [
        (allowed(Action::Shell, HOUR), vec![2]),
        (AccessRecord { peer: "192.0.2.1:4001".parse().unwrap(), ..shell.clone() }, vec![2]),
        (allowed(Action::Shell, HOUR + 10), vec![1, 1]),
        (allowed(Action::Logs, 10), vec![1, 1]),
        (refused("expired", 10), vec![1, 1]),
        (AccessRecord { peer: "192.0.2.2:4000".parse().unwrap(), ..shell.clone() }, vec![1, 1]),
        (AccessRecord { account: Some(Address::ZERO), ..shell.clone() }, vec![1, 1]),
        (AccessRecord { key: Some("0x01".to_owned()), ..shell.clone() }, vec![1, 1]),
        (AccessRecord { outcome: Outcome::CutOff("revoked".to_owned()), ..shell.clone() }, vec![1, 1]),
    ] {
        let log = empty_log().await;
        log.record(shell.clone()).await;
        let log = restart(log).await;
        log.record(second.clone()).await;
        let entries = log.accesses(LEASE).await.unwrap().accesses;
        assert_eq!(entries.iter().map(|entry| entry.count).collect::<Vec<_>>(), counts, "{second:?}");
    }
}

#[tokio::test]
async fn a_flood_pushes_out_only_entries_of_its_own_kind() {
    let log = empty_log().await;
    log.record(allowed(Action::Shell, 1)).await;
    log.record(refused("revoked", 2)).await;
    for hour in 1..=600 {
        log.record(refused("no_certificate", hour * HOUR)).await;
        log.record(allowed(Action::Status, hour * HOUR)).await;
        log.record(AccessRecord { account: Some(Address::ZERO), ..allowed(Action::Shell, hour * HOUR) })
            .await;
    }
    let record = restart(log).await.accesses(LEASE).await.unwrap();
    assert_eq!(record.accesses[0], (&allowed(Action::Shell, 1)).into());
    assert_eq!(record.accesses[1], (&refused("revoked", 2)).into());
    assert_eq!(record.accesses.len(), 1_100);
    assert_eq!(record.dropped_allowed, 201);
    assert_eq!(record.dropped_refused, 501);
}

#[tokio::test]
async fn a_stranger_cannot_start_a_record() {
    let log = empty_log().await;
    log.record(refused("no_certificate", 1)).await;
    assert_eq!(log.accesses(LEASE).await.unwrap(), LeaseAccesses::default());
}

#[tokio::test]
async fn a_record_lasts_as_long_as_its_lease_and_thirty_days_more() {
    let log = empty_log().await;
    log.record(allowed(Action::Shell, 1)).await;
    log.record(refused("expired", 2)).await;
    let log = restart(log).await;
    let end = Timestamp::now() + days(180);
    log.prune(&HashSet::from([LEASE]), end).await.unwrap();
    log.prune(&HashSet::new(), end + days(29)).await.unwrap();
    assert_eq!(log.accesses(LEASE).await.unwrap().accesses.len(), 2);
    log.prune(&HashSet::new(), end + days(30)).await.unwrap();
    assert_eq!(log.accesses(LEASE).await.unwrap(), LeaseAccesses::default());
    assert!(log.store.documents(EXPIRIES).await.unwrap().is_empty());
}
