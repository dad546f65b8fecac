//! Runs the commands of `docs/reference/cli.md` on a market with one test provider. The guides for tenants and providers run
//! in the end-to-end tests with a real provider.

use std::path::Path;

use iono_testkit::guide;

use crate::person::{IONO, quick_market};
use crate::test_provider::{Behaviour, TestProvider};

#[tokio::test(flavor = "multi_thread")]
async fn the_command_reference_works_as_written() {
    let devnet = quick_market().await;
    let _host = TestProvider::start(&devnet, 1, Behaviour::default()).await;
    let (rpc, book) = (devnet.anvil.url(), devnet.book_path().to_owned());
    let followed = tokio::task::spawn_blocking(move || {
        guide::follow("docs/reference/cli.md", Path::new(IONO), &rpc, &book)
    });
    followed.await.unwrap().unwrap();
}
