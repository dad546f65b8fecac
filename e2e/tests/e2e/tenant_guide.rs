//! Follows the tenant's guide as written, against a provider with a real container engine.

use iono_e2e::Market;

#[tokio::test(flavor = "multi_thread")]
async fn the_tenants_guide_works_as_written() {
    let market = Market::open().await.unwrap();
    market.follow("docs/guides/tenant.md").await.unwrap();
    market.until_removed(1).await.unwrap();
}
