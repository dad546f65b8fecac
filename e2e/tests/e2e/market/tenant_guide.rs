//! Follows the tenant's guide as written, against a provider with a real container engine.

use iono_e2e::Market;
use iono_testkit::guide::Guide;

#[tokio::test(flavor = "multi_thread")]
async fn the_tenants_guide_works_as_written() {
    let market = Market::open().await.unwrap();
    let mut guide = Guide::open("docs/guides/tenant.md").unwrap();
    guide.use_chain(&market.network.anvil);
    guide.run_all().await.unwrap();
    drop(guide);
    market.until_removed(1).await.unwrap();
}
