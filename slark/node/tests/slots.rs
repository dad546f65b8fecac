//! Operators as real processes on a real chain: they challenge providers, and report what most of them found.

#![allow(clippy::unwrap_used, missing_docs)]

mod support;

use std::sync::Arc;

use iono_bindings::IEraManager::ProviderEraApplied;
use iono_challenge::Outcome;
use iono_quorum::aggregators;
use iono_testkit::{Daemon, events, eventually};
use support::Market;
use support::provider::{Behaviour, TestProvider};

#[tokio::test(flavor = "multi_thread")]
async fn a_quorum_reports_what_providers_have_also_when_the_first_in_turn_is_dead() {
    let market = Arc::new(Market::new(3_600).await);
    let mut providers = Vec::new();
    for behaviour in [Behaviour::Honest, Behaviour::Failing, Behaviour::Silent] {
        providers.push(TestProvider::register(&market, behaviour).await);
    }
    let mut nodes = Vec::new();
    for index in 1..=4 {
        nodes.push(market.node_with(index, "[eras]\nkeeper = false\n").await);
    }
    let mut daemons: Vec<Daemon> = nodes.iter().map(|node| node.start(None)).collect();
    for (node, daemon) in nodes.iter().zip(&daemons) {
        market.until_committed(node, daemon).await;
    }
    market.begin().await;

    for (provider, outcome) in providers[1..].iter().zip([Outcome::Failed, Outcome::Down]) {
        assert_eq!(market.first_outcome(provider.id, &daemons).await, outcome, "provider {}", provider.id);
    }
    // An honest one can fail on a busy machine, and passes later.
    market.until_outcome(providers[0].id, Outcome::Verified, &daemons).await;
    let status = nodes[0].json("status").await;
    assert_eq!(status["operator"]["number"], nodes[0].number, "{status}");
    // The daemon follows a little behind the chain, and on a busy machine its first ballot may come too late.
    let is_shown = || async {
        let status = nodes[0].json("status").await;
        let has_down = status["reports"].as_array()?.iter().any(|report| report["down"] == 1);
        (has_down && status["operator"]["agreeing"].as_u64()? > 0).then_some(())
    };
    eventually("a ballot that agrees, and the provider that is down", support::TIMEOUT, is_shown)
        .await
        .unwrap();

    // Three of four operators are a quorum, and the next in turn submits the report.
    let slot = market.next_slot();
    let (plan, network) = market.until_planned(slot).await;
    let first = aggregators(&network.operators.set_at(plan.era).unwrap(), plan.seed)[0];
    let dead = nodes.iter().position(|node| node.number == first).unwrap();
    daemons[dead].kill().await.unwrap();
    let report = market.until_reported(slot, &daemons).await;
    assert_eq!(report.signed, 30, "{report:?}");

    // None of them is a keeper, so a node without a license closes the era with what they measured.
    let (net, slots) = (&market.net, &market.deployment.slots);
    net.anvil.set_time(slots.start(slots.first_of_era(plan.era + 1) + 1)).await.unwrap();
    let _keeper = market.unregistered_node(5, "", net.anvil.key(9)).await.start(None);
    let is_honest = |event: &ProviderEraApplied| event.record.provider == providers[0].id.0;
    let applied = async || events::last(net.anvil.provider(), net.book.era_manager?, is_honest).await.ok();
    let record = eventually("the era's records", support::TIMEOUT, applied).await.unwrap().event.record;
    assert!(record.uptime > 0 && record.capacity > 0, "{record:?}");
    assert!(record.responseMs < 2_000, "the work on an answer is no part of it: {record:?}");
}
