//! A contract gets prices from a function, one of whose nodes lies.

use anyhow::Result;
use iono_e2e::Network;
use iono_e2e::functions::FunctionNetwork;
use iono_e2e::functions::scenario::{self, FunctionFigures};

use crate::story::Story;

impl Story {
    /// Runs on a network of its own.
    pub(crate) async fn functions(&mut self) -> Result<FunctionFigures> {
        self.build(&["function-runner", "provider", "iono"]).await?;
        let net = FunctionNetwork::start(Network::with_default_terms().await?, 4).await?;
        self.timeline.step("providers", "start four providers and a server of prices", None, "");
        scenario::run(&net, &mut |who, what, note| self.timeline.step(who, what, None, note)).await
    }
}
