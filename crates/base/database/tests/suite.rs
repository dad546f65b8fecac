//! One test suite for SQLite and a real Postgres.

#![allow(clippy::unwrap_used)]

use std::assert_matches;
use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes, Log};
use iono_database::{
    Batch, BlockRef, Change, Intent, IntentState, LogQuery, SharedStore, StoreError, StoredLog, connect,
};
use iono_testkit::{PgBouncer, Postgres};
use serde_json::json;

const ROLE: &str = "matchmaker";

/// Each test runs on a fresh SQLite file, on a fresh Postgres cluster, and on one behind PgBouncer.
macro_rules! suite {
    ($($name:ident),* $(,)?) => {
        mod sqlite {
            use super::ROLE;
            $(#[tokio::test]
            async fn $name() {
                let dir = tempfile::tempdir().unwrap();
                let url = format!("sqlite:{}", dir.path().join("deep/store.db").display());
                super::$name(super::connect(&url, ROLE).await.unwrap(), &url).await;
            })*
        }
        mod postgres {
            use super::ROLE;
            #[tokio::test]
            async fn everything() {
                let server = super::Postgres::start().unwrap();
                $(
                    let url = server.database(stringify!($name)).unwrap();
                    super::$name(super::connect(&url, ROLE).await.unwrap(), &url).await;
                )*
            }
            #[tokio::test]
            async fn everything_behind_a_pooler() {
                let server = super::Postgres::start().unwrap();
                let pooler = super::PgBouncer::start(&server).await.unwrap();
                $(
                    server.database(stringify!($name)).unwrap();
                    let url = pooler.url(stringify!($name));
                    super::$name(super::connect(&url, ROLE).await.unwrap(), &url).await;
                )*
            }
        }
        #[tokio::test]
        async fn memory() {
            connect("sqlite::memory:", ROLE).await.unwrap().bind_chain("1").await.unwrap();
        }
    };
}
suite!(
    applies_and_rolls_back,
    applying_again_replaces,
    applies_all_or_nothing,
    filters_logs,
    large_batches,
    intents_are_recorded_once,
    open_intents_in_order,
    documents_have_versions,
    one_store_one_chain,
    one_store_one_daemon,
    concurrent_writers_queue_up,
    survives_reopening,
);

fn block(number: u64) -> BlockRef {
    BlockRef { number, hash: B256::with_last_byte(number as u8) }
}

fn log(block: u64, index: u64, topics: usize) -> StoredLog {
    let topics = (0..topics).map(|i| B256::repeat_byte(i as u8 + 1)).collect();
    let address = Address::repeat_byte(index as u8 % 2);
    let log = Log::new(address, topics, Bytes::from(vec![block as u8; 40])).unwrap();
    StoredLog { block, index, transaction: B256::repeat_byte(9), log }
}

async fn applies_and_rolls_back(store: SharedStore, _: &str) {
    assert_eq!(store.cursor().await.unwrap(), None);
    let first = Batch { blocks: &[block(10)], logs: &[log(3, 0, 4), log(10, 1, 0)], ..Batch::default() };
    store.apply(&first).await.unwrap();
    let blocks: Vec<_> = (11..=14).map(block).collect();
    let second = Batch {
        from: 11,
        blocks: &blocks,
        logs: &[log(12, 0, 1), log(14, 0, 1)],
        forget_below: 10,
        ..Batch::default()
    };
    store.apply(&second).await.unwrap();
    assert_eq!(store.cursor().await.unwrap(), Some(block(14)));

    store.rollback(12, &[Change::put("n", "k", &"rolled back").unwrap()]).await.unwrap();
    assert_eq!(store.cursor().await.unwrap(), Some(block(12)));
    let numbers: Vec<_> = store.blocks().await.unwrap().iter().map(|b| b.number).collect();
    assert_eq!(numbers, [12, 11, 10]);
    let logs = store.logs(&LogQuery::blocks(0..=u64::MAX)).await.unwrap();
    assert_eq!(logs, [log(3, 0, 4), log(10, 1, 0), log(12, 0, 1)]);
    assert_eq!(store.document("n", "k").await.unwrap().unwrap().body, json!("rolled back"));

    assert_eq!(store.prune_logs(10, Some(logs[0].log.address)).await.unwrap(), 0);
    assert_eq!(store.prune_logs(10, None).await.unwrap(), 1);
    let third = Batch { from: 13, blocks: &[block(13)], forget_below: 13, ..Batch::default() };
    store.apply(&third).await.unwrap();
    assert_eq!(store.blocks().await.unwrap(), [block(13)]);

    // A rollback into this long range needs the block before it.
    let range = Batch { from: 14, blocks: &[block(99)], forget_below: 50, ..Batch::default() };
    store.apply(&range).await.unwrap();
    assert_eq!(store.blocks().await.unwrap(), [block(99), block(13)]);
}

async fn applying_again_replaces(store: SharedStore, _: &str) {
    let first = Batch { blocks: &[block(10)], logs: &[log(10, 0, 1)], ..Batch::default() };
    store.apply(&first).await.unwrap();
    let blocks = [block(11), block(12)];
    let logs = [log(11, 0, 1), log(12, 0, 1)];
    store.apply(&Batch { from: 11, blocks: &blocks, logs: &logs, ..Batch::default() }).await.unwrap();
    // Another and shorter fork of the same blocks, applied twice.
    for _ in 0..2 {
        let other = Batch { from: 11, blocks: &[block(11)], logs: &[log(11, 1, 2)], ..Batch::default() };
        store.apply(&other).await.unwrap();
        assert_eq!(store.cursor().await.unwrap(), Some(block(11)));
        let logs = store.logs(&LogQuery::blocks(0..=u64::MAX)).await.unwrap();
        assert_eq!(logs, [log(10, 0, 1), log(11, 1, 2)]);
    }
}

async fn applies_all_or_nothing(store: SharedStore, _: &str) {
    let put = Change::put("n", "k", &1).unwrap();
    let logs = [log(1, 0, 1), log(1, 0, 1)];
    let changes = std::slice::from_ref(&put);
    let twice = Batch { logs: &logs, changes, ..Batch::default() };
    store.apply(&twice).await.unwrap_err();
    let conflict = Change::Put { namespace: "n".into(), key: "k".into(), body: json!(2), version: Some(7) };
    let late =
        Batch { blocks: &[block(1)], logs: &[log(1, 0, 1)], changes: &[put, conflict], ..Batch::default() };
    assert_matches!(store.apply(&late).await, Err(StoreError::Conflict { .. }));
    assert_eq!(store.cursor().await.unwrap(), None);
    assert!(store.logs(&LogQuery::blocks(0..=9)).await.unwrap().is_empty());
    assert!(store.documents("n").await.unwrap().is_empty());
}

async fn filters_logs(store: SharedStore, _: &str) {
    let logs = vec![log(1, 0, 1), log(1, 1, 2), log(2, 0, 0), log(2, 1, 1)];
    store.apply(&Batch { logs: &logs, ..Batch::default() }).await.unwrap();
    let mut query = LogQuery::blocks(1..=2);
    assert_eq!(store.logs(&query).await.unwrap(), logs);
    query.address = Some(Address::repeat_byte(1));
    assert_eq!(store.logs(&query).await.unwrap(), [log(1, 1, 2), log(2, 1, 1)]);
    query.blocks = 2..=2;
    assert_eq!(store.logs(&query).await.unwrap(), [log(2, 1, 1)]);
}

async fn large_batches(store: SharedStore, _: &str) {
    // Every number of topics with every size of data.
    let logs: Vec<StoredLog> = (0..5_500)
        .map(|i| {
            let mut log = log(i / 10, i % 10, i as usize % 5);
            log.log.data.data = vec![i as u8; [0, 1, 32, 64, 333, 3, 160][i as usize % 7]].into();
            log
        })
        .collect();
    store.apply(&Batch { blocks: &[block(200)], logs: &logs, ..Batch::default() }).await.unwrap();
    assert!(store.logs(&LogQuery::blocks(0..=549)).await.unwrap() == logs);
}

fn intent(key: &str, state: IntentState, nonce: Option<u64>) -> Intent {
    Intent { key: key.into(), sender: Address::repeat_byte(5), state, nonce, body: json!({ "gas": "1" }) }
}

async fn intents_are_recorded_once(store: SharedStore, _: &str) {
    let first = intent("bid:1", IntentState::Queued, None);
    assert_eq!(store.record_intent(&first).await.unwrap(), first);
    let sent =
        Intent { state: IntentState::Sent, nonce: Some(4), body: json!({ "hash": "0x1" }), ..first.clone() };
    store.update_intent(&sent).await.unwrap();
    assert_eq!(store.record_intent(&first).await.unwrap(), sent);
    assert_eq!(store.intent("bid:1").await.unwrap(), Some(sent));
    store.update_intent(&intent("bid:2", IntentState::Sent, None)).await.unwrap_err();
    store.forget_intent("bid:1").await.unwrap();
    assert_eq!(store.intent("bid:1").await.unwrap(), None);
}

async fn open_intents_in_order(store: SharedStore, _: &str) {
    for (key, state, nonce) in [
        ("queued", IntentState::Queued, None),
        ("late", IntentState::Sent, Some(12)),
        ("early", IntentState::Mined, Some(3)),
        ("done", IntentState::Final, Some(1)),
        ("failed", IntentState::Failed, Some(2)),
    ] {
        store.record_intent(&intent(key, state, nonce)).await.unwrap();
    }
    let mut foreign = intent("foreign", IntentState::Queued, None);
    foreign.sender = Address::ZERO;
    store.record_intent(&foreign).await.unwrap();
    let open = store.open_intents(Address::repeat_byte(5)).await.unwrap();
    assert_eq!(open.iter().map(|i| i.key.as_str()).collect::<Vec<_>>(), ["early", "late", "queued"]);
}

async fn documents_have_versions(store: SharedStore, _: &str) {
    let put = |version, body: u64| Change::Put {
        namespace: "n".into(),
        key: "k".into(),
        body: json!(body),
        version,
    };
    assert_matches!(store.change(&[put(Some(3), 1)]).await, Err(StoreError::Conflict { .. }));
    store.change(&[put(Some(0), 1)]).await.unwrap();
    assert_matches!(store.change(&[put(Some(0), 2)]).await, Err(StoreError::Conflict { .. }));
    store.change(&[put(Some(1), 2)]).await.unwrap();
    assert_matches!(store.change(&[put(Some(1), 3)]).await, Err(StoreError::Conflict { .. }));
    store.change(&[put(None, 4)]).await.unwrap();
    let document = store.document("n", "k").await.unwrap().unwrap();
    assert_eq!((document.version, document.parse::<u64>().unwrap()), (3, 4));
    assert!(document.parse::<String>().is_err());
    store.change(&[Change::delete("n", "k"), Change::delete("n", "absent")]).await.unwrap();
    assert_eq!(store.document("n", "k").await.unwrap(), None);
}

async fn one_store_one_chain(store: SharedStore, url: &str) {
    store.bind_chain("31337:0xaa").await.unwrap();
    store.bind_chain("31337:0xaa").await.unwrap();
    let again = connect(url, ROLE).await.unwrap();
    let error = again.bind_chain("1:0xbb").await.unwrap_err();
    assert!(error.to_string().contains("belongs to 31337:0xaa"), "{error}");
}

async fn one_store_one_daemon(store: SharedStore, url: &str) {
    let error = connect(url, "provider").await.err().unwrap();
    assert!(error.to_string().contains("belongs to a matchmaker, and this is a provider"), "{error}");

    store.claim().await.unwrap();
    let second = connect(url, ROLE).await.unwrap();
    let error = second.claim().await.unwrap_err();
    assert_matches!(error, StoreError::Busy(_));
    // Commands work beside the daemon.
    second.change(&[Change::put("n", "k", &1).unwrap()]).await.unwrap();
    drop(store);
    let free = || async { second.claim().await.ok() };
    iono_testkit::eventually("the claim", Duration::from_secs(30), free).await.unwrap();
}

async fn concurrent_writers_queue_up(store: SharedStore, _: &str) {
    let tasks: Vec<_> = (0..40)
        .map(|i| {
            let store = store.clone();
            tokio::spawn(async move { store.change(&[Change::put("n", i % 4, &i).unwrap()]).await })
        })
        .collect();
    for task in tasks {
        task.await.unwrap().unwrap();
    }
    let versions: u64 = store.documents("n").await.unwrap().iter().map(|d| d.version).sum();
    assert_eq!(versions, 40);
}

async fn survives_reopening(store: SharedStore, url: &str) {
    store.apply(&Batch { blocks: &[block(7)], logs: &[log(7, 0, 2)], ..Batch::default() }).await.unwrap();
    drop(store);
    let store = connect(url, ROLE).await.unwrap();
    assert_eq!(store.cursor().await.unwrap(), Some(block(7)));
    assert_eq!(store.logs(&LogQuery::blocks(7..=7)).await.unwrap(), [log(7, 0, 2)]);
}

#[tokio::test]
async fn other_addresses_are_refused() {
    let error = connect("mysql://localhost", ROLE).await.err().unwrap();
    assert!(error.to_string().contains("write sqlite:PATH"), "{error}");
}

/// The first daemon loses its connection, and the second one claims the database before it reconnects.
#[tokio::test]
async fn a_daemon_that_lost_its_claim_on_postgres_writes_nothing() {
    let server = Postgres::start().unwrap();
    let url = server.database("claimed").unwrap();
    let first = connect(&url, ROLE).await.unwrap();
    let second = connect(&url, ROLE).await.unwrap();
    first.claim().await.unwrap();
    // As after a network failure: the server drops the first daemon's connection.
    let fail = "SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory'";
    let put = || Change::put("n", "k", &1).unwrap();
    let disconnect_and_claim = || async {
        server.query("claimed", fail).unwrap();
        second.claim().await.ok()
    };
    iono_testkit::eventually("the second's claim", Duration::from_secs(30), disconnect_and_claim)
        .await
        .unwrap();
    let refused =
        || async { matches!(first.change(&[put()]).await, Err(StoreError::ClaimLost)).then_some(()) };
    iono_testkit::eventually("a refusal", Duration::from_secs(60), refused).await.unwrap();
    second.change(&[put()]).await.unwrap();
}

/// Poolers give a session to other clients, so no lock may remain in it.
#[tokio::test]
async fn no_lock_is_left_in_a_postgres_session() {
    let server = Postgres::start().unwrap();
    let url = server.database("pooled").unwrap();
    let store = connect(&url, ROLE).await.unwrap();
    store.change(&[Change::put("n", "k", &1).unwrap()]).await.unwrap();
    let locks = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'";
    assert_eq!(server.query("pooled", locks).unwrap(), "0");
}

/// Hosted databases refuse connections without TLS.
#[tokio::test]
async fn postgres_is_reached_over_tls() {
    let server = Postgres::start().unwrap();
    let certificate = || rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let used = certificate();
    let foreign = certificate();
    server.encrypt(&used.cert.pem(), &used.signing_key.serialize_pem()).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let url = |mode: &str, trusted: &rcgen::CertifiedKey<rcgen::KeyPair>| {
        let path = dir.path().join(mode);
        std::fs::write(&path, trusted.cert.pem()).unwrap();
        format!("{}?sslmode={mode}&sslrootcert={}", server.url(), path.display())
    };
    let verified = url("verify-full", &used);
    let encrypted = || async { connect(&verified, ROLE).await.ok() };
    let store = iono_testkit::eventually("TLS", Duration::from_secs(30), encrypted).await.unwrap();
    store.change(&[Change::put("n", "k", &1).unwrap()]).await.unwrap();
    assert_ne!(server.query("postgres", "SELECT count(*) FROM pg_stat_ssl WHERE ssl").unwrap(), "0");

    let error = connect(&url("verify-ca", &foreign), ROLE).await.err().unwrap();
    assert!(error.to_string().contains("certificate"), "{error}");
}
