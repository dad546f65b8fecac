//! Follows the tenant's guide as written, against a provider with a real container engine.

use iono_e2e::Market;
use iono_testkit::{binary, guide};

#[tokio::test(flavor = "multi_thread")]
async fn the_tenants_guide_works_as_written() {
    let market = Market::open().await.unwrap();
    let (rpc, book) = (market.network.anvil.url(), market.network.book_path.clone());
    let iono = binary("iono").unwrap();
    let followed =
        tokio::task::spawn_blocking(move || guide::follow("docs/guides/tenant.md", &iono, &rpc, &book));
    followed.await.unwrap().unwrap();
    market.until_removed(1).await.unwrap();
}
