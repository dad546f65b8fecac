//! The clock of an advanced devnet stays away from other chains.

use iono_time::CLOCK_OFFSET_VARIABLE;

use crate::person::{self, Person, quick_market};

#[tokio::test(flavor = "multi_thread")]
async fn a_devnets_clock_is_refused_on_another_chain() {
    let market = quick_market().await;
    let ann = Person::unfunded(&market);
    for rpc in [market.anvil.url(), market.anvil.ws_url()] {
        let mut command = ann.command(&["account", "--rpc", &rpc]);
        command.env(CLOCK_OFFSET_VARIABLE, ann.write("clock-offset", "691200"));
        let run = person::run(command.output().unwrap());
        assert_ne!(run.code, 0, "{rpc}");
        assert!(run.stderr.contains(CLOCK_OFFSET_VARIABLE), "{rpc}: {}", run.stderr);
    }
}
