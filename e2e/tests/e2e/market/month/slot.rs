//! Leads the Slark nodes and the providers through the last slot of an era, by jumping from each of its parts to the next.
//! A provider that was not challenged earlier in the era is challenged in that slot for certain.

use anyhow::{Context as _, Result};
use iono_e2e::TestProvider;
use iono_e2e::cli::number;
use iono_e2e::slark::SlarkNode;
use iono_testkit::{TEST_TIMEOUT, eventually};
use iono_time::unix_now;

use super::clock;
use super::daemons::{Daemons, Stage};
use crate::slark::challenges::{challenge_of, prefer_solver};

/// Jumps to the start of a slot, which leaves an hour in which no report is due. The present slot gets none either, since
/// the nodes give it up when the next one has ended.
pub(super) async fn skip(stage: &Stage) -> Result<()> {
    let present = stage.slots.at(unix_now());
    clock::jump_to(&stage.network, stage.slots.start(present + 2)).await
}

/// Jumps to the start of the last slot of the present era, and returns that slot.
pub(super) async fn begin(stage: &Stage) -> Result<u64> {
    let slots = stage.slots;
    let era = slots.era(slots.at(unix_now()));
    let slot = slots.first_of_era(era + 1) - 1;
    clock::jump_to(&stage.network, slots.start(slot)).await?;
    Ok(slot)
}

/// Waits until every provider has solved its puzzle, jumps to the time of the questions, and waits for all judgements.
/// Then it jumps to the end of the challenge.
pub(super) async fn challenge_providers(stage: &Stage, daemons: &Daemons, slot: u64) -> Result<()> {
    for node in &daemons.slark_nodes {
        until_logged(node, "the slot begins", slot, 1).await?;
    }
    // A node that has learnt the slot's seed late also asks later.
    let times = stage.slots.times_from_seed(slot, unix_now());
    for machine in &daemons.machines {
        until_solved(&machine.provider, slot).await?;
        prefer_solver(&machine.provider).await;
    }
    clock::jump_to(&stage.network, times.answers_at).await?;
    for node in &daemons.slark_nodes {
        let challenged = number(&node.json(&["status"]).await?, "/slot/challenged")?;
        until_logged(node, "judged", slot, challenged as usize).await?;
    }
    // The daily jump cuts short the challenges of an era's first slot. After such a challenge, a provider makes no bids
    // until its next one is over.
    clock::jump_to(&stage.network, times.last_question() + times.turn).await?;
    for machine in &daemons.machines {
        until_solver_is_gone(&machine.provider).await?;
    }
    Ok(())
}

/// Jumps to the slot's end, and waits for its report.
pub(super) async fn end(stage: &Stage, daemons: &Daemons, slot: u64) -> Result<()> {
    clock::jump_to(&stage.network, stage.slots.start(slot + 1)).await?;
    for node in &daemons.slark_nodes {
        until_logged(node, "the report is on the chain", slot, 1).await?;
    }
    Ok(())
}

async fn until_solved(provider: &TestProvider, slot: u64) -> Result<()> {
    let is_solved = || async { (challenge_of(provider, slot).await?["state"] == "ready").then_some(()) };
    let solved = eventually("a solution", TEST_TIMEOUT, is_solved).await;
    solved.with_context(|| format!("provider {} in slot {slot}", provider.id))
}

async fn until_solver_is_gone(provider: &TestProvider) -> Result<()> {
    let is_gone = || async {
        let objects = provider.engine.objects(&provider.solver_label, None).await.ok()?;
        objects.is_empty().then_some(())
    };
    let gone = eventually("the end of a challenge", TEST_TIMEOUT, is_gone).await;
    gone.with_context(|| format!("provider {}", provider.id))
}

/// Waits until a node has logged a text about a slot so many times.
async fn until_logged(node: &SlarkNode, text: &str, slot: u64, times: usize) -> Result<()> {
    let is_it = |line: &&str| line.contains(text) && line.contains(&slot.to_string());
    let has_logged = || async { (node.log().lines().filter(is_it).count() >= times).then_some(()) };
    let logged = eventually(&format!("`{text}`"), TEST_TIMEOUT, has_logged).await;
    logged.with_context(|| format!("Slark node {} in slot {slot}", node.number))
}
