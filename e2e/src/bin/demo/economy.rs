//! Call fees are split, SPON is bought and burnt, and committees decide cases.

use anyhow::Result;
use iono_e2e::economy::{self, EconomyFigures};
use iono_testkit::Devnet;

use crate::story::Story;

impl Story {
    /// Runs on a network of its own.
    pub(crate) async fn economy(&mut self) -> Result<EconomyFigures> {
        self.build(&["function-runner", "provider", "iono"]).await?;
        let network = economy::network(Devnet::start().await?).await?;
        self.timeline.step("deployer", "add the exchange and the committees, with Uniswap's pool", None, "");
        economy::run(network, &mut |who, what, note| self.timeline.step(who, what, None, note)).await
    }
}
