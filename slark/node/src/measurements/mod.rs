//! Measures the GPUs of providers (SP-41) and the response times of other operators (SP-46) in the second half of a
//! slot, and publishes them with a quorum of its own. So nothing here can delay or change the slot's report. Nothing is
//! stored: after a restart this operator has no votes in that slot.

mod api;
mod free_cards;
mod gpu_check;
mod publication;
mod responses;
mod round;

use std::sync::Arc;

pub(crate) use api::routes;
use futures::future::join_all;
use iono_measurements::{Domain, Report, gpu_targets};
pub(crate) use round::Rounds;

use crate::calendar::sleep_until;
use crate::node::Node;
use crate::slot::ActiveSlot;
use free_cards::{free_cards, keep_fewest};
use gpu_check::GpuCheck;
use round::Round;

/// Works until the slot's measurements are published, their turns are over, or a re-org removes the slot.
pub(crate) async fn run(node: Arc<Node>, rounds: Rounds, slot: Arc<ActiveSlot>) {
    slot.token.run_until_cancelled(work(&node, &rounds, &slot)).await;
}

async fn work(node: &Node, rounds: &Rounds, slot: &Arc<ActiveSlot>) {
    let Some(contract) = node.deployment.book.measurements else { return };
    let Some(operator) = node.number().filter(|operator| slot.set.member(*operator).is_some()) else {
        return;
    };
    let times = node.calendar().gpu_times(slot.plan.slot);
    let mut targets = gpu_targets(&slot.plan, &slot.network);
    keep_fewest(&mut targets, node.state.clone(), free_cards, sleep_until(times.fills_at)).await;
    let are_times_due =
        slot.set.members.len() > 1 && !node.state.borrow().ledger.has_response_times(slot.plan.era);
    if targets.is_empty() && !are_times_due {
        return;
    }
    let domain = Domain { chain_id: node.deployment.domain.chain_id, contract };
    let round = Arc::new(Round::new(Arc::clone(slot), domain, operator, targets));
    let _listed = rounds.list(&round);
    tracing::debug!(
        slot = slot.plan.slot,
        providers = round.targets.len(),
        are_times_due,
        "measurements begin"
    );

    let own = round.targets.iter().filter(|(_, target)| target.seats.contains(&operator));
    let checks =
        own.map(|(provider, target)| GpuCheck { node, slot, operator, provider: *provider, target, times });
    let checks: Vec<_> = checks.map(GpuCheck::run).collect();
    let timing = async {
        if are_times_due { responses::measure(node, slot, operator, times).await } else { Vec::new() }
    };
    let (gpus, responses) = tokio::join!(join_all(checks), timing);
    let votes = Report { gpus: gpus.into_iter().flatten().collect(), responses };
    let ballot = round.vote(&votes, &node.key);
    tracing::debug!(slot = slot.plan.slot, ?votes, "this operator has its measurements");
    sleep_until(slot.times.end).await;
    publication::take_turns(node, &round, &ballot).await;
}
