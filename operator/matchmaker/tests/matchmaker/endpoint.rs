//! An operator whose announced endpoint does not lead to it.

use alloy::primitives::U256;
use iono_bindings::IOperatorSets;
use iono_testkit::http;
use serde_json::{Value, json};

use crate::support::quorum::Quorum;

#[tokio::test]
async fn an_operator_at_whose_endpoint_another_answers_is_not_ready() {
    let quorum = Quorum::new(2, "").await;
    let _daemons = quorum.run().await;
    let [wrong, right] = &quorum.operators[..] else { panic!("there are two operators") };
    let announce =
        IOperatorSets::announceCall { operator: U256::from(wrong.number), url: right.endpoint.clone() };
    quorum.net().send(&wrong.owner, quorum.net().book.operator_registry, announce).await.unwrap();

    http::until_check_fails(&wrong.keeper.instance.ready_url(), "endpoint", "does not answer as operator 1")
        .await
        .unwrap();
    let status = http::get(format!("{}/v1/status", right.endpoint)).await.unwrap().bytes().await.unwrap();
    assert_eq!(serde_json::from_slice::<Value>(&status).unwrap(), json!({ "operator": right.number }));
}
