//! Slark nodes find the providers that do not have what they registered, or are offline, and close eras.

use anyhow::Result;
use iono_e2e::eras::{self, EraFigures};
use iono_e2e::slark::ChallengedNetwork;

use crate::figures::SlarkFigures;
use crate::story::Story;

impl Story {
    /// Runs on a network of its own, whose eras are short.
    pub(crate) async fn slark(&mut self) -> Result<SlarkFigures> {
        self.build(&["slark", "slark-runner"]).await?;
        let timeline = &mut self.timeline;
        let mut report = |who: &str, what: &str, mined: Option<(u64, u64)>, note: &str| {
            timeline.step(who, what, mined, note);
        };
        let mut network = ChallengedNetwork::start(&mut report).await?;
        let outcomes = network.run(&mut report).await?;
        let refund = network.refund(&outcomes).await?;
        let note = format!("{} seconds, {} units, without doing anything", refund.seconds, refund.amount);
        report("tenant", "get the price of the outage back", None, &note);
        let figures = SlarkFigures {
            challenges: outcomes.challenges,
            cheaters_found: network.cheaters_found(&outcomes),
            honest_failed: network.honest_failed(&outcomes),
            tenants_refunded: u64::from(refund.seconds != 0),
            seconds_refunded: refund.seconds,
            refund: refund.amount.saturating_to(),
        };
        network.stop().await?;
        Ok(figures)
    }

    /// Runs on a network of its own, whose clock it moves.
    pub(crate) async fn eras(&mut self) -> Result<EraFigures> {
        self.build(&["slark"]).await?;
        eras::run_scenario(&mut |who, what, mined, note| self.timeline.step(who, what, mined, note)).await
    }
}
