//! Checkpoints, restores and kills of a database.

use std::ops::RangeInclusive;

use iono_runner_api::{Call, CallResponse, Checkpoint, File, Runner, RunnerError};
use serde_json::json;

use crate::harness::{Node, assert_refused, describe, position, write};

/// A log that inserts, overwrites, deletes, fails and changes the schema.
fn entry(count: u64) -> Call {
    let sql = match count % 8 {
        _ if count == 1 => {
            "CREATE TABLE t(a, b); CREATE INDEX i ON t(a); CREATE TABLE n AS SELECT 0 AS n".into()
        }
        0 => "DELETE FROM t WHERE a % 5 = 0".into(),
        1 => "INSERT INTO t VALUES (1, zeroblob(50000)); SELEKT".into(),
        2 => format!(
            "CREATE TABLE u{count} AS SELECT a FROM t; DROP TABLE IF EXISTS u{}",
            count.saturating_sub(8)
        ),
        3 => "UPDATE t SET b = randomblob(abs(a) % 300) WHERE a % 7 = 0".into(),
        _ => "INSERT INTO t VALUES (random(), randomblob(abs(random()) % 6000))".to_owned(),
    };
    write(count, format!("{sql}; UPDATE n SET n = n + 1"))
}

async fn apply(runner: &Runner, counts: RangeInclusive<u64>) -> Result<Vec<CallResponse>, RunnerError> {
    let mut answers = Vec::new();
    for count in counts {
        answers.push(runner.call(&entry(count)).await?);
    }
    Ok(answers)
}

async fn download(node: &Node, file: &File) -> Vec<u8> {
    let mut content = Vec::new();
    while (content.len() as u64) < file.bytes {
        content.extend(node.runner.chunk(&file.hash, content.len() as u64).await.unwrap());
    }
    content
}

#[tokio::test]
async fn checkpoints_are_equal_after_kills_and_restores() {
    let (steady, mut killed, joined) = tokio::join!(Node::database(), Node::database(), Node::database());
    let (answers, ()) = tokio::join!(apply(&steady.runner, 1..=512), async {
        for kill_at in [20, 100, 255, 256, 300, 511] {
            let runner = killed.runner.clone();
            let next = killed.count().await + 1;
            let writing = tokio::spawn(async move { apply(&runner, next..=512).await });
            while killed.count().await < kill_at {}
            writing.abort();
            killed.restart().await;
            let count = killed.ready().await.position.count;
            assert!(count >= kill_at);
        }
        apply(&killed.runner, killed.count().await..=512).await.unwrap();
    });
    let answers = answers.unwrap();
    let status = steady.ready().await;
    let [newer, older] = status.checkpoints.as_slice() else { panic!("{status:?}") };
    assert_eq!([newer.position, older.position], [position(512), position(256)]);
    assert_eq!(killed.ready().await, status);
    assert_eq!(killed.rows("SELECT n FROM n").await, json!([[512 - 63]]));

    // A node with another past takes the older checkpoint, and replays the rest.
    joined.write("CREATE TABLE other(a)").await.unwrap();
    assert_refused(joined.runner.restore(Some(older)).await, "upload it");
    joined.upload(&download(&steady, &older.file).await).await;
    let misnamed = Checkpoint { position: position(512), file: older.file.clone() };
    assert_refused(joined.runner.restore(Some(&misnamed)).await, "another position");
    joined.runner.restore(Some(older)).await.unwrap();
    assert_eq!(joined.ready().await.checkpoints, std::slice::from_ref(older));
    assert_eq!(apply(&joined.runner, 250..=512).await.unwrap(), answers[249..]);
    assert_eq!(joined.ready().await, status);

    killed.runner.restore(Some(older)).await.unwrap();
    killed.restart().await;
    let restored = killed.ready().await;
    assert_eq!((restored.position, restored.checkpoints), (older.position, vec![older.clone()]));
    killed.runner.restore(None).await.unwrap();
    let emptied = killed.ready().await;
    assert_eq!((emptied.position.count, emptied.checkpoints), (0, Vec::new()));
    assert_eq!(apply(&killed.runner, 1..=9).await.unwrap(), answers[..9]);
}

#[tokio::test]
async fn a_database_takes_one_upload_within_its_size() {
    let node = Node::database().await;
    let huge = File { bytes: 1 << 30, ..describe(b"") };
    assert_refused(node.runner.put_chunk(&huge, 0, "x".into()).await, "at most");
    node.upload(b"first").await;
    node.upload(b"second").await;
    assert_refused(node.runner.chunk(&describe(b"first").hash, 0).await, "does not have");
    let checkpoint = Checkpoint { position: position(256), file: describe(b"second") };
    assert_refused(node.runner.restore(Some(&checkpoint)).await, "no checkpoint");
    node.write("CREATE TABLE t(a)").await.unwrap();
}

#[tokio::test]
async fn snapshots_do_not_let_the_wal_grow_without_bound() {
    let node = Node::database().await;
    node.write("CREATE TABLE t AS SELECT 0 AS a").await.unwrap();
    for length in 1_900_000..1_900_030 {
        node.write(format!("UPDATE t SET a = zeroblob({length})")).await.unwrap();
    }
    assert!(std::fs::metadata(node.data.path().join("database/main.db-wal")).unwrap().len() < 40 << 20);
}

#[tokio::test]
async fn a_write_that_cannot_be_stored_is_refused() {
    let node = Node::database().await;
    let folder = node.data.path().join("database/checkpoints");
    std::fs::remove_dir(&folder).unwrap();
    for count in 1..=256 {
        node.runner.call(&write(count, "")).await.unwrap();
    }
    assert_refused(node.runner.call(&write(257, "")).await, "check the lease's disk");
    assert_eq!(node.count().await, 256);
    std::fs::create_dir(&folder).unwrap();
    node.write("").await.unwrap();
    assert_eq!(node.ready().await.checkpoints[0].position, position(256));
}
