//! Operators as real processes on a real chain: they challenge providers, and report what most of them found.

use iono_bindings::IEraManager::ProviderEraApplied;
use iono_challenge::Outcome;
use iono_quorum::aggregators;
use iono_testkit::{Daemon, events};

use crate::support::provider::{Behaviour, ScriptedProver};
use crate::support::slot::Slot;
use crate::support::{Market, Node, Report, logs};

/// Takes the nodes through the present slot; returns its report.
async fn pass_slot(market: &Market, nodes: &[Node], daemons: &[Daemon]) -> Report {
    let slot = Slot::present(market, nodes).await;
    slot.pass_secrets(daemons).await;
    slot.until_judged(daemons).await;
    for third in 0..3 {
        slot.pass_third(third, daemons).await;
    }
    market.until_reported(market.next_slot().await - 1, daemons).await
}

/// Kills the operator with the first turn after the present slot; returns the report of the second.
async fn pass_first_turn(market: &Market, nodes: &[Node], daemons: &mut [Daemon]) -> Report {
    let slot = market.clock.slot().unwrap();
    let (plan, network) = market.until_planned(slot).await;
    let turns = aggregators(&network.operators.set_at(plan.era).unwrap(), plan.seed);
    let [first, second] =
        [0, 1].map(|turn| nodes.iter().position(|node| node.number == turns[turn]).unwrap());
    daemons[first].kill().await.unwrap();
    market.next_slot().await;
    let (times, path) = (market.deployment.slots.times(slot), format!("/v1/slots/{slot}"));
    for (time, ballots) in [(times.end, 1), (times.end + times.turn, 3)] {
        market.clock.set(time).unwrap();
        let has_them =
            async || (nodes[second].get(&path).await?["ballots"].as_array()?.len() == ballots).then_some(());
        market.until("the ballots", daemons, has_them).await;
    }
    // It waits half of its turn for the missing ballot.
    market.clock.set(times.end + times.turn * 3 / 2).unwrap();
    market.until_reported(slot, daemons).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_submitter_keeps_its_turn_when_the_slot_ends_later_on_the_chain() {
    let market = Market::new().await;
    let _provider = ScriptedProver::register(&market, Behaviour::Silent).await;
    let node = market.node(1).await;
    let daemons = [node.start(None)];
    market.until_committed(&node, &daemons[0]).await;
    let slot = market.next_era().await;
    let end = market.deployment.slots.times(slot).end;

    market.clock.set(end).unwrap();
    let is_refused = async || logs(&daemons).contains("the report waits for the end").then_some(());
    market.until("the refusal", &daemons, is_refused).await;
    market.net.anvil.set_time(end).await.unwrap();

    // The node's clock stands still, so no other turn begins.
    market.until_reported(slot, &daemons).await;
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_quorum_reports_what_providers_have_also_when_the_first_in_turn_is_dead() {
        let market = Market::new().await;
        let mut providers = Vec::new();
        for behaviour in [Behaviour::Honest, Behaviour::Failing, Behaviour::Silent] {
            providers.push(ScriptedProver::register(&market, behaviour).await);
        }
        let mut nodes = Vec::new();
        for index in 1..=4 {
            nodes.push(market.node_with(index, "[eras]\nkeeper = false\n").await);
        }
        let mut daemons: Vec<Daemon> = nodes.iter().map(|node| node.start(None)).collect();
        for (node, daemon) in nodes.iter().zip(&daemons) {
            market.until_committed(node, daemon).await;
        }
        let (plan, _) = market.until_planned(market.next_era().await).await;
        let [honest, failing, silent] = [0, 1, 2].map(|index| providers[index].id);

        let report = pass_slot(&market, &nodes, &daemons).await;
        assert_eq!(report.outcome_of(failing), Some(Outcome::Failed), "{report:?}");
        assert_eq!(report.outcome_of(silent), Some(Outcome::Down), "{report:?}");
        assert_eq!(report.outcome_of(honest), Some(Outcome::Verified), "{report:?}");

        let voter = nodes.iter().find(|node| plan.targets[&silent].seats.contains(&node.number)).unwrap();
        let with_report = async || {
            let status = voter.json("status").await;
            status["reports"].as_array()?.iter().any(|report| report["down"] == 1).then_some(status)
        };
        let status = market.until("the provider that is down", &daemons, with_report).await;
        assert_eq!(status["operator"]["number"], voter.number, "{status}");
        assert!(status["operator"]["agreeing"].as_u64() > Some(0), "{status}");

        let report = pass_first_turn(&market, &nodes, &mut daemons).await;
        assert_eq!(report.signed, 30, "three of four operators are a quorum: {report:?}");

        // None of them is a keeper, so after their turns a node without a license closes the era with what they measured.
        let net = &market.net;
        let slots = &market.deployment.slots;
        net.anvil.set_time(slots.start(slots.first_of_era(plan.era + 1) + 1)).await.unwrap();
        // The nodes' clock goes beyond the chain's, so that they begin no further slot.
        market.clock.set(slots.start(slots.first_of_era(plan.era + 2))).unwrap();
        let keeper = market.unregistered_node(5, "", net.anvil.key(9)).await;
        daemons.push(keeper.start(None));
        let is_honest = |event: &ProviderEraApplied| event.record.provider == honest.0;
        let applied = async || {
            market.clock.set(market.clock.now().unwrap() + slots.times(plan.slot).turn).unwrap();
            events::last(net.anvil.provider(), net.book.era_manager?, is_honest).await.ok()
        };
        let record = market.until("the era's records", &daemons, applied).await.event.record;
        assert!(record.uptime > 0 && record.capacity > 0, "{record:?}");
        assert!(record.responseMs < 2_000, "the work on an answer is no part of it: {record:?}");
    }
}
