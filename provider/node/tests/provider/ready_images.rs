//! The images that a provider keeps ready and publishes.

use iono_testkit::{docker, eventually};

use crate::common::{Market, TEST_TIMEOUT};

#[tokio::test(flavor = "multi_thread")]
async fn only_named_images_that_are_there_are_published() {
    let market = Market::open().await;
    let _daemon = market.start().await;
    let lease = market.served_lease("tenant").await.lease;
    let client = market.client().await;
    let published = async || {
        let images = client.provider().await.unwrap().hosting.ready_images();
        images.into_iter().map(|image| image.name).collect::<Vec<String>>()
    };
    assert!(published().await.is_empty(), "a tenant's image is no one else's business");

    // The provider refuses a registry on a private network before it sends anything there.
    let missing = "127.0.0.1:1/missing:1";
    let setting = format!("runtime.ready_images = ['{missing}', '{}']", docker::HELLO);
    market.instance.configure(&setting).unwrap();
    let has_hello = || async { (published().await == [docker::HELLO]).then_some(()) };
    eventually("a published image", TEST_TIMEOUT, has_hello).await.unwrap();
    market.fails_with(&["check"], missing).await;
    assert!(market.is_ready().await);

    market.instance.configure("runtime.ready_images = []").unwrap();
    let has_none = || async { published().await.is_empty().then_some(()) };
    eventually("an offer without images", TEST_TIMEOUT, has_none).await.unwrap();
    market.close_and_wait(lease).await;
}
