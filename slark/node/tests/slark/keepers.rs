//! Keepers apply an era's records in few transactions.

use alloy::primitives::U256;
use alloy::providers::Provider as _;
use alloy::rpc::types::Filter;
use alloy::sol_types::SolEvent as _;
use iono_bindings::{IEraManager, ISlarkLicense, ISlarkRegistry};
use iono_bls::SecretKey;
use iono_challenge::Outcome;
use iono_testkit::slark_quorum::result;
use iono_testkit::{ProviderSetup, SlarkQuorum};

use crate::support::Market;

const LICENSES: usize = 30;

#[tokio::test(flavor = "multi_thread")]
async fn the_records_of_thirty_licenses_take_one_transaction() {
    let market = Market::new().await;
    let (net, node) = (&market.net, market.node(1).await);
    for license in 2..=LICENSES {
        let grant = ISlarkLicense::grantCall { to: node.owner.address(), tier: U256::ONE };
        net.send(&net.admin(), net.book.slark_license.unwrap(), grant).await.unwrap();
        let offer = ISlarkRegistry::offerCall { license: U256::from(license), operator: U256::ONE };
        net.send(&node.owner, market.deployment.registry, offer).await.unwrap();
    }
    net.provider(&ProviderSetup::new(net.anvil.key(1), net.anvil.key(2))).await.unwrap();
    let quorum = SlarkQuorum::begin(net, vec![SecretKey::derive(&[1; 32])]).await.unwrap();
    for _ in 0..24 {
        quorum.end_slot(&[result(1, Outcome::Verified)]).await.unwrap();
    }

    let daemons = [node.start(None)];
    let filter = Filter::new().event_signature(IEraManager::LicenseEraApplied::SIGNATURE_HASH).from_block(0);
    let applied =
        async || net.anvil.provider().get_logs(&filter).await.ok().filter(|logs| logs.len() == LICENSES);
    let logs = market.until("the records", &daemons, applied).await;
    assert!(logs.iter().all(|log| log.transaction_hash == logs[0].transaction_hash));
}
