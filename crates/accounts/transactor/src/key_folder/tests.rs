//! Turns and the list of transactions, without a chain.

use alloy::primitives::{B256, U256};
use alloy::sol_types::SolCall as _;
use futures::FutureExt as _;
use iono_bindings::ILeaseBook;

use super::*;

#[tokio::test]
async fn a_turn_begins_when_the_one_before_ends() {
    let cache = tempfile::tempdir().unwrap();
    let folder = KeyFolder::new(cache.path().join("key"), Duration::from_secs(600));
    let first = folder.lock(Shared::Funds, || {}).await.unwrap();
    let mut second = Box::pin(folder.lock(Shared::Funds, || {}));
    assert!((&mut second).now_or_never().is_none());
    assert!(folder.lock(Shared::Record(1), || panic!("a close waits for a payment")).await.is_some());
    drop(first);
    assert!(second.await.is_some());
}

#[tokio::test]
async fn a_suspended_process_holds_nobody_up_for_ever() {
    let cache = tempfile::tempdir().unwrap();
    let folder = KeyFolder::new(cache.path().join("key"), Duration::from_secs(600));
    let _held = folder.lock(Shared::Funds, || {}).await.unwrap();
    let impatient = KeyFolder { lock_timeout: POLL_INTERVAL, ..folder };
    assert!(impatient.lock(Shared::Funds, || {}).await.is_none());
}

#[test]
fn calls_about_one_lease_share_a_lock() {
    let close = |lease: u64| {
        Shared::record_of(Address::ZERO, &ILeaseBook::closeCall { lease: U256::from(lease) }.abi_encode())
    };
    let extend = ILeaseBook::extendCall { lease: U256::from(7), secs: 60 }.abi_encode();
    assert_eq!(close(7), Shared::record_of(Address::ZERO, &extend));
    assert!((8..12).any(|other| close(other) != close(7)));
}

#[test]
fn a_torn_line_loses_one_transaction() {
    let cache = tempfile::tempdir().unwrap();
    let folder = KeyFolder::new(cache.path().join("key"), Duration::ZERO);
    let sent = |nonce| SentHash { nonce, hash: B256::ZERO };
    folder.note_sent(sent(0));
    folder.open(SENT_FILE).unwrap().write_all(b"\n{\"nonce\":1,\xff").unwrap();
    folder.note_sent(sent(2));
    assert_eq!(folder.sent(), [sent(0), sent(2)]);
}
