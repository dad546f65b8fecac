//! Stock clients download through an exit, and pay what they have used.

use anyhow::Result;
use iono_e2e::Network;
use iono_e2e::vpn::scenario::{self, VpnFigures};
use iono_e2e::vpn::{PRICE, VpnNetwork};

use crate::story::Story;

impl Story {
    /// Runs on a network of its own.
    pub(crate) async fn vpn(&mut self) -> Result<VpnFigures> {
        self.build(&["vpn-node", "iono"]).await?;
        let net = VpnNetwork::start(Network::with_default_terms().await?, PRICE).await?;
        self.timeline.step("provider", "start an exit, in an internet of network namespaces", None, "");
        scenario::run(&net, &mut |who, what, note| self.timeline.step(who, what, None, note)).await
    }
}
