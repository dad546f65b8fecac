//! Runs the pages that need no real provider. The guides for tenants and providers run in the end-to-end tests.

use iono_testkit::guide::Guide;

use crate::person::{Person, quick_market};
use crate::test_provider::{Behaviour, TestProvider};

#[tokio::test(flavor = "multi_thread")]
async fn the_command_reference_works_as_written() {
    let devnet = quick_market().await;
    let _host = TestProvider::start(&devnet, 1, Behaviour::default()).await;
    let mut guide = Guide::open("docs/reference/cli.md").unwrap();
    guide.serve_chain(&devnet.anvil).await.unwrap();
    guide.run_all().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_portal_starts_as_written() {
    let devnet = quick_market().await;
    let ann = Person::unfunded(&devnet);
    let mut guide = Guide::open("docs/guides/portal.md").unwrap();
    guide.use_home(ann.home.path());
    guide.hold_fixed_ports().await.unwrap();
    guide.run_all().await.unwrap();
}
