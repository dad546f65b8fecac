//! A deployment is given up only when the chain says that it has ended, and is resumed only with its own order.

use iono_client::{Manifest, OrderOptions};

use crate::person::{HELLO, quick_market};
use crate::shared_client::funded;
use crate::test_provider::{Behaviour, TestProvider};

fn hello() -> Manifest {
    Manifest::from_text(HELLO)
}

fn changed() -> Manifest {
    Manifest::from_text(HELLO.replace("NONCE=hello-ionosphere", "NONCE=other"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_cannot_pass_off_a_billed_lease_as_closed() {
    let devnet = quick_market().await;
    let provider = TestProvider::start(&devnet, 1, Behaviour::default()).await;
    let client = funded(&devnet).await;
    provider.claim_closed(2);
    client.place_order(&hello(), &OrderOptions::default()).await.unwrap().wait().await.unwrap();
    provider.claim_closed(2);
    assert!(client.lease(1).update(&changed(), None).await.unwrap().change.unwrap().ready);
}
