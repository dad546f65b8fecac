//! Reads of a database.

use iono_runner_api::{Engine, Failure};
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};

use crate::harness::{Node, assert_error, assert_refused, call};

fn sql(at: u64, sql: &str) -> String {
    json!({ "at": at, "sql": sql }).to_string()
}

#[tokio::test]
async fn a_read_sees_the_state_at_its_position() {
    let node = Node::database().await;
    node.write("CREATE TABLE t(a)").await.unwrap();
    let count = |at| sql(at, "SELECT count(*) AS n FROM t");
    let rows = |count: u64| Ok(format!(r#"{{"columns":["n"],"rows":[[{count}]]}}"#).into_bytes());
    let insert = async |count: u64| {
        for _ in 0..count {
            node.write("INSERT INTO t VALUES (1)").await.unwrap();
        }
    };
    // So few writes cannot push the state out of the kept ones, however late the read is.
    let (ahead, ()) = tokio::join!(node.output(count(3)), insert(9));
    assert_eq!(ahead, rows(2));
    insert(60).await;
    for at in [70, 69, 6, 6] {
        assert_eq!(node.output(count(at)).await, rows(at - 1));
    }
    assert_refused(node.runner.call(&call(count(5))).await, "no longer kept");
    assert_refused(node.runner.call(&call(count(71))).await, "has not reached");
}

#[tokio::test]
async fn a_read_is_one_limited_query() {
    let node = Node::start(Engine::Database).await;
    node.ready().await;
    node.write("CREATE TABLE t(a)").await.unwrap();
    node.write("").await.unwrap();
    for at in [1, 2] {
        for text in
            ["", "INSERT INTO t VALUES (1) RETURNING a", "SELECT 1; SELECT 2", "VACUUM", "DROP TABLE t"]
        {
            assert_error(node.output(sql(at, text)).await, "one SELECT");
        }
        assert_error(node.output(sql(at, "COMMIT")).await, "transaction");
        assert_eq!(node.output(sql(at, "SELECT zeroblob(9000)")).await, Err(Failure::OutputTooLong));
    }
    let endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
    assert_eq!(node.output(sql(1, endless)).await, Err(Failure::Timeout));
    assert!(node.output(sql(1, "SELECT * FROM t")).await.is_ok());
}

#[tokio::test]
async fn audits_and_digests_depend_on_the_rows() {
    let rows = "CREATE TABLE \"a \"\"t\"(a); CREATE TABLE k(k PRIMARY KEY, v) WITHOUT ROWID;
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 500) INSERT INTO k SELECT i, 0 FROM n";
    let node = Node::database().await;
    for text in [rows, "SELECT 1", "UPDATE k SET v = 1 WHERE k > 250", "CREATE VIEW v AS SELECT 1"] {
        node.write(text).await.unwrap();
    }
    let audit = async |at: u64, seed: &str| {
        node.output(json!({ "at": at, "audit": seed }).to_string()).await.unwrap()
    };
    let digest = async |at: u64| node.output(json!({ "at": at, "digest": true }).to_string()).await.unwrap();
    assert_eq!([audit(0, "").await.len(), digest(0).await.len()], [32, 32]);
    assert_eq!(audit(1, "a").await, audit(2, "a").await);
    assert_ne!(audit(2, "a").await, audit(2, "b").await);
    assert_ne!(audit(2, "a").await, audit(3, "a").await);
    assert_eq!(digest(1).await, digest(2).await);
    assert_ne!(digest(2).await, digest(3).await);
    assert_ne!(digest(3).await, digest(4).await);
}

#[tokio::test]
async fn only_well_formed_input_is_read() {
    let node = Node::database().await;
    let mut seeded = TestRunner::deterministic();
    let parameter = prop_oneof![
        Just(Value::Null),
        any::<i64>().prop_map(Value::from),
        any::<i16>().prop_map(|number| Value::from(f64::from(number) / 4.0)),
        any::<String>().prop_map(Value::from),
        "([A-Za-z0-9+/]{4}){0,3}".prop_map(|text| json!({ "base64": text })),
    ];
    let inputs = (parameter, any::<[bool; 5]>(), any::<prop::sample::Index>(), any::<Vec<u8>>());
    for _ in 0..40 {
        let (parameter, kept, cut, noise) = inputs.new_tree(&mut seeded).unwrap().current();
        let valid = json!({ "at": 0, "sql": "SELECT ? AS p", "params": [parameter] }).to_string();
        let output: Value = serde_json::from_slice(&node.output(&valid).await.unwrap()).unwrap();
        assert_eq!(output, json!({ "columns": ["p"], "rows": [[parameter]] }));
        assert_error(node.output(&valid.as_bytes()[..cut.index(valid.len())]).await, "malformed");
        assert_error(node.output(noise).await, "malformed");

        let fields =
            [r#""at":0"#, r#""sql":"SELECT 1""#, r#""params":[]"#, r#""audit":"""#, r#""digest":true"#];
        let fields: Vec<_> =
            fields.into_iter().zip(kept).filter_map(|(field, kept)| kept.then_some(field)).collect();
        let is_valid = matches!(
            kept,
            [true, true, _, false, false]
                | [true, false, false, true, false]
                | [true, false, false, false, true]
        );
        assert_eq!(node.output(format!("{{{}}}", fields.join(","))).await.is_ok(), is_valid, "{fields:?}");
    }
    assert_error(node.output(r#"{"at":0,"sql":"SELECT ?","params":[[1]]}"#).await, "a parameter must be");
}
