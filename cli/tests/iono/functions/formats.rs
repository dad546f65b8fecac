//! A provider of 0.3.0 gets only definitions of the first format.

use std::process::Stdio;
use std::time::Duration;

use iono_bindings::IFunctionBook::Published;
use iono_bindings::IOrderBook;
use iono_testkit::{events, eventually};

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{Person, quick_market};

const RELEASED_FEATURES: &[&str] = &["manifest-2", "manifest-3", "manifest-4", "functions"];
const SETTINGS: &str = "name: notes\ndatabase: true\nnodes: 1\n";

#[tokio::test(flavor = "multi_thread")]
async fn a_released_provider_gets_the_first_format_or_no_order() {
    let devnet = quick_market().await;
    let chain = devnet.anvil.provider();
    let behaviour = Behaviour { features: RELEASED_FEATURES, ..Behaviour::default() };
    let _provider = FakeProvider::start(&devnet, 1, behaviour).await;
    let ann = Person::funded(&devnet);
    let file = ann.write("function.yaml", &format!("{SETTINGS}format: 2\ndeviation: 5\n"));
    let deploy = ["fn", "deploy", "--dir", file.to_str().unwrap()];

    let refused = ann.run(&deploy);
    assert_ne!(refused.code, 0);
    for expected in ["warning: `deviation` without types", "1 others serve only format 1"] {
        assert!(refused.stderr.contains(expected), "{}", refused.stderr);
    }
    assert!(IOrderBook::new(devnet.book.order_book, chain).orderCount().call().await.unwrap().is_zero());

    // This provider never joins, so the command is ended once it has published.
    ann.write("function.yaml", &format!("{SETTINGS}format: auto\n"));
    let mut command = tokio::process::Command::from(ann.command(&deploy));
    let _deploying = command.stdout(Stdio::null()).kill_on_drop(true).spawn().unwrap();
    let book = devnet.book.function_book.unwrap();
    let last_version = || async { events::all::<Published>(chain, book).await.ok()?.pop() };
    let published = eventually("a version", Duration::from_secs(180), last_version).await.unwrap();
    let definition = String::from_utf8_lossy(&published.event.definition);
    assert!(definition.starts_with(r#"{"format":1,"#), "{definition}");
}
