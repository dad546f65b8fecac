//! Moves the clock through a slot. Each step waits until the nodes have stored what they saw of their providers.

use iono_challenge::SlotPlan;
use iono_testkit::Daemon;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::{Market, Node};

/// The present slot, with the nodes that run.
pub(crate) struct Slot<'a> {
    market: &'a Market,
    nodes: &'a [Node],
    plan: SlotPlan,
}

/// What a node has stored about a provider.
#[derive(Deserialize)]
struct Observation {
    answered: bool,
    /// A bit for each third of the slot.
    silent: u8,
    took_secret: Option<bool>,
    judgement: Option<IgnoredAny>,
}

impl<'a> Slot<'a> {
    pub(crate) async fn present(market: &'a Market, nodes: &'a [Node]) -> Self {
        Self { market, nodes, plan: market.until_planned(market.clock.slot().unwrap()).await.0 }
    }

    /// Waits until the providers that answer have their secrets, and moves on to the time of the questions.
    pub(crate) async fn pass_secrets(&self, daemons: &[Daemon]) {
        self.until_seen("the secrets", daemons, |seen| seen.took_secret == Some(seen.answered)).await;
        self.market.clock.set(self.market.deployment.slots.times(self.plan.slot).answers_at).unwrap();
    }

    /// Waits until the providers that answer are judged.
    pub(crate) async fn until_judged(&self, daemons: &[Daemon]) {
        self.until_seen("the judgements", daemons, |seen| !seen.answered || seen.judgement.is_some()).await;
    }

    /// Moves on to the last second of a third, and waits until silent providers have missed its heartbeat.
    pub(crate) async fn pass_third(&self, third: u64, daemons: &[Daemon]) {
        let slots = &self.market.deployment.slots;
        self.market.clock.set(slots.start(self.plan.slot) + slots.length() * (third + 1) / 3 - 1).unwrap();
        self.until_seen("the heartbeats", daemons, |seen| seen.answered || seen.silent & (1 << third) != 0)
            .await;
    }

    /// Waits until something is true of each challenged provider at each node that checks it.
    async fn until_seen(&self, what: &str, daemons: &[Daemon], holds: impl Fn(&Observation) -> bool) {
        for node in self.nodes {
            let store = node.store().await;
            for (provider, _) in self.plan.seats_of(node.number).filter(|(_, target)| target.task.is_some()) {
                let key = format!("{}:{provider}", self.plan.slot);
                let is_seen = async || {
                    let document = store.document("seen", &key).await.unwrap()?;
                    let (_, _, seen): (IgnoredAny, IgnoredAny, Observation) = document.parse().unwrap();
                    holds(&seen).then_some(())
                };
                self.market.until(what, daemons, is_seen).await;
            }
        }
    }
}
