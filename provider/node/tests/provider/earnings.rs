//! What is left of the rent after gas and penalties.

use iono_bindings::ILeaseBook::LeaseSettled;
use iono_primitives::money::format_decimal;
use iono_testkit::{events, eventually};
use serde_json::{Value, json};

use crate::common::{Market, TEST_TIMEOUT};

/// More blocks than the daemon keeps logs of.
const MANY_BLOCKS: u64 = 1_500;

#[tokio::test(flavor = "multi_thread")]
async fn the_days_have_the_settled_rent_and_a_penalty_also_without_their_logs() {
    let market = Market::open().await;
    let anvil = &market.devnet.anvil;
    let _daemon = market.start().await;
    let lease = market.served_lease("given up").await.lease;
    market.succeeds(&["close", &lease.to_string()]).await;
    market.until_removed(lease).await;
    let total = async || market.succeeds(&["earnings", "--daily"]).await["total"].clone();
    let is_cost = |dollars: &Value| dollars.as_str().is_some_and(|text| text.starts_with('-'));
    let shows_costs = async || {
        let total = total().await;
        ["other_gas", "penalties", "left"].iter().all(|name| is_cost(&total[name])).then_some(total)
    };
    let before = eventually("the costs", TEST_TIMEOUT, shows_costs).await.unwrap();
    assert_eq!(
        market.succeeds(&["earnings"]).await[0]["result_of_all_tokens"]["penalties"],
        before["penalties"]
    );

    anvil.mine(MANY_BLOCKS).await.unwrap();
    anvil.advance(24 * 3_600).await.unwrap();
    market.succeeds(&["cash-out"]).await;
    let settled = events::all::<LeaseSettled>(anvil.provider(), market.devnet.book.lease_book).await.unwrap();
    let own = settled.iter().filter(|mined| mined.event.lease.to::<u64>() == lease.0);
    let rent = json!(format_decimal(own.map(|mined| mined.event.net).sum(), 6));
    let has_rent = async || {
        let leases = market.succeeds(&["leases", "--all"]).await;
        (leases[0]["earned"] == rent).then_some(())
    };
    eventually("the settled rent", TEST_TIMEOUT, has_rent).await.unwrap();
    assert_eq!(total().await["penalties"], before["penalties"]);
    assert_eq!(market.client().await.earnings().await.unwrap().total.penalties, before["penalties"]);
}
