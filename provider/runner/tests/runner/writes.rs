//! Writes to a database.

use iono_runner_api::{Call, Engine, Failure, Position};
use serde_json::json;

use crate::harness::{Node, TIME, assert_error, assert_refused, position, write};

const ENDLESS: &str = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)";

#[tokio::test]
async fn writes_apply_once_and_in_order() {
    let node = Node::database().await;
    let first =
        write(1, "CREATE TABLE t(a); INSERT INTO t VALUES (1), (2) RETURNING a; DELETE FROM t WHERE a = 1;");
    let answer = node.runner.call(&first).await.unwrap();
    assert_eq!(answer.output, Ok(br#"{"changes":3,"columns":["a"],"rows":[[1],[2]]}"#.into()));
    assert_eq!(node.write("INSERT INTO t VALUES (3)").await, Ok(json!({ "changes": 1 })));
    assert_eq!(node.write("-- nothing").await, Ok(json!({ "changes": 0 })));
    assert_eq!(node.runner.call(&first).await, Ok(answer));
    let forked = Call { write: Some(Position { hash: [0; 32], ..position(1) }), ..first };
    assert_refused(node.runner.call(&forked).await, "at write 3");
    assert_refused(node.runner.call(&write(5, "")).await, "at write 3");
    assert_eq!(node.rows("SELECT a FROM t").await, json!([[2], [3]]));
}

#[tokio::test]
async fn a_failed_write_changes_nothing_and_advances() {
    let node = Node::database().await;
    let schema =
        "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT, b REFERENCES t DEFERRABLE INITIALLY DEFERRED)";
    node.write(schema).await.unwrap();
    for (sql, message) in [
        ("SELEKT", "syntax error"),
        ("SELECT ?", "parameters"),
        ("SELECT 1\0", "NUL"),
        ("INSERT OR ROLLBACK INTO t VALUES (1, NULL)", "UNIQUE"),
        ("INSERT OR FAIL INTO t VALUES (2, NULL), (1, NULL)", "UNIQUE"),
        ("INSERT INTO t VALUES (2, 99)", "FOREIGN KEY"),
        ("INSERT INTO t VALUES (9223372036854775807, NULL)", "rowid"),
        ("UPDATE sqlite_sequence SET rowid = 9223372036854775807", "sqlite_sequence"),
        ("CREATE TABLE u AS SELECT a, a, a, a, a, a, a FROM t", "same name"),
        ("SELECT * FROM (SELECT a, a, a, a, a, a, a FROM t)", "same name"),
        ("SELECT zeroblob(3000000)", "too big"),
        ("ATTACH ':memory:' AS other", "ATTACH"),
        ("PRAGMA user_version = 1", "PRAGMA"),
        ("SELECT * FROM pragma_database_list", "not allowed"),
        ("SELECT count(*) FROM DBSTAT", "virtual table"),
        ("CREATE VIRTUAL TABLE v USING fts5(a)", "virtual table"),
        ("SELECT load_extension('x')", "extensions"),
        ("CREATE TABLE u(a DEFAULT (sqlite_version())); INSERT INTO u DEFAULT VALUES", "not allowed"),
        ("CREATE INDEX i ON t(date(b))", "non-deterministic"),
        ("COMMIT", "transaction"),
        ("SAVEPOINT s", "transaction"),
        ("VACUUM", "VACUUM"),
        ("ANALYZE", "ANALYZE"),
        ("EXPLAIN SELECT 1", "EXPLAIN"),
        ("CREATE TEMP TABLE u(a)", "temporary"),
        ("CREATE TABLE temp.u(a)", "temporary"),
        ("SELECT count(*) FROM _IONO_writes", "_iono_"),
        ("DROP TABLE _iono_writes", "_iono_"),
        ("CREATE TRIGGER g AFTER INSERT ON _iono_writes BEGIN SELECT 1; END", "_iono_"),
        ("DELETE FROM sqlite_schema", "may not be modified"),
    ] {
        assert_error(node.write(format!("INSERT INTO t VALUES (1, NULL); {sql}")).await, message);
    }
    assert_error(node.write(format!("CREATE VIEW v AS SELECT '{}'", "x".repeat(300_000))).await, "schema");
    assert_error(node.write([0xff]).await, "UTF-8");
    let long = node.write("INSERT INTO t VALUES (1, NULL) RETURNING zeroblob(9000)").await;
    assert_eq!(long, Err(Failure::OutputTooLong));
    assert_eq!(node.rows("SELECT count(*) FROM t").await, json!([[0]]));
}

#[tokio::test]
async fn schemas_can_change() {
    let node = Node::database().await;
    let sql = "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT, b TEXT) STRICT; CREATE INDEX i ON t(b);
        CREATE TABLE log(b); CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO log VALUES (new.b); END;
        CREATE VIEW v AS SELECT b FROM log; INSERT INTO t(b) SELECT value FROM json_each('[\"x\"]');
        ALTER TABLE t ADD c INT DEFAULT 1 CHECK (c > 0); ALTER TABLE t RENAME TO u; ALTER TABLE u RENAME b TO d;
        ALTER TABLE u DROP c; DROP INDEX i; DROP TRIGGER g; DROP TABLE u";
    assert_eq!(node.write(sql).await, Ok(json!({ "changes": 2 })));
    assert_eq!(node.rows("SELECT * FROM v").await, json!([["x"]]));
}

#[tokio::test]
async fn steps_size_and_memory_are_limited() {
    let node = Node::start(Engine::Database).await;
    node.ready().await;
    node.write("CREATE TABLE t(a)").await.unwrap();
    assert_eq!(node.write(format!("{ENDLESS} SELECT count(*) FROM n")).await, Err(Failure::Timeout));
    assert_error(
        node.write(format!("{ENDLESS} INSERT INTO t SELECT zeroblob(900000) FROM n LIMIT 30")).await,
        "full",
    );
    let sorted = node.write(format!("{ENDLESS} SELECT i, zeroblob(900000) FROM n ORDER BY -i")).await;
    assert_eq!(sorted, Err(Failure::OutOfMemory));
    for _ in 0..4 {
        node.write("INSERT INTO t VALUES (zeroblob(1000000))").await.unwrap();
    }
    assert_error(node.write("INSERT INTO t VALUES (zeroblob(1000000))").await, "full");
    node.write("DELETE FROM t WHERE rowid = 1").await.unwrap();
    node.write("INSERT INTO t VALUES (zeroblob(1000000))").await.unwrap();
}

#[tokio::test]
async fn deeply_nested_queries_do_not_end_the_runner() {
    let node = Node::database().await;
    let chain: Vec<_> =
        (0..5_000).map(|level| format!("q{level} AS (SELECT 1 FROM q{})", level + 1)).collect();
    assert_error(
        node.write(format!("WITH {} SELECT * FROM q0", chain.join(","))).await,
        "no such table: q5000",
    );
}

#[tokio::test]
async fn time_randomness_and_counters_belong_to_the_write() {
    let nodes = [Node::database().await, Node::database().await];
    let random = write(1, "SELECT random(), randomblob(8)");
    let first = nodes[0].runner.call(&random).await.unwrap();
    assert_eq!(nodes[1].runner.call(&Call { id: [9; 32], ..random }).await.unwrap(), first);
    let node = &nodes[0];
    assert_ne!(node.runner.call(&write(2, "SELECT random(), randomblob(8)")).await.unwrap(), first);

    let now = "2023-11-14 22:13:20";
    let created =
        node.write("CREATE TABLE t(a DEFAULT CURRENT_TIMESTAMP); INSERT INTO t DEFAULT VALUES RETURNING a");
    assert_eq!(created.await.unwrap()["rows"], json!([[now]]));
    for (expression, value) in [
        ("last_insert_rowid() + changes() + total_changes()", json!(0)),
        ("datetime()", json!(now)),
        ("datetime('NOW', 'localtime')", json!(now)),
        ("datetime(x'6e6f770078', 'utc')", json!(now)),
        ("unixepoch()", json!(TIME)),
        ("strftime('%Y')", json!("2023")),
        ("strftime('now %d', 'now', '+1 day')", json!("now 15")),
        ("time('subsec')", json!("22:13:20.000")),
        ("current_date || ' ' || current_time", json!(now)),
        ("timediff('2023-11-15 22:13:20', 'now')", json!("+0000-00-01 00:00:00.000")),
        ("date(0, 'unixepoch')", json!("1970-01-01")),
        ("julianday('no date')", json!(null)),
    ] {
        let sql = format!("SELECT {expression}");
        assert_eq!(node.write(&sql).await.unwrap()["rows"][0][0], value, "{sql}");
        assert_eq!(node.rows(&sql).await[0][0], value, "{sql}");
    }
}

/// Nodes of different releases serve one database, and must agree on the steps of each write and on each checkpoint.
#[test]
fn sqlite_is_the_one_that_released_nodes_run() {
    assert_eq!(rusqlite::version(), "3.51.3");
}
