//! The version of the rules by which Slark nodes check providers, and from when providers need a speed.
//!
//! A provider's *speed* is the number of tasks a second that it has registered for one of its cores. Challenges hold it
//! to that speed.

use alloy::primitives::Address;
use iono_bindings::{IChallengeRules, Stage};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Error, ErrorKind, Result};
use serde::Serialize;

/// The present rules, and what is scheduled.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct Schedule {
    /// The present version; `None` while the market has the rules with which it was deployed.
    pub present: Option<u32>,
    /// The version that was scheduled last.
    pub next: Option<u32>,
    /// The first era of the next version.
    pub from_era: u32,
    /// The first era in which a provider without a registered speed is not ready.
    pub speed_required_from_era: Option<u32>,
}

/// Reads the present rules, and what is scheduled.
pub async fn read(chain: &Chain) -> Result<Schedule> {
    let contract = IChallengeRules::new(contract(chain)?, &chain.rpc);
    let unread = "cannot read the rules";
    let version = contract.version().call().await.or_call(unread)?;
    let speed_required_from = contract.speedRequiredFrom().call().await.or_call(unread)?;
    let unless_zero = |number: u32| (number != 0).then_some(number);
    Ok(Schedule {
        present: unless_zero(version.present.saturating_to()),
        next: unless_zero(version.next.saturating_to()),
        from_era: version.fromEra.saturating_to(),
        speed_required_from_era: unless_zero(speed_required_from),
    })
}

/// Lets a version count from an era on.
pub async fn schedule(client: &Client, version: u32, from_era: u32) -> Result<StepReceipt> {
    let call = IChallengeRules::scheduleCall { version, fromEra: from_era };
    client.send(Step::new("schedule_rules", "schedule the rules", contract(client.chain())?, &call)).await
}

/// From an era on, a provider that has registered no speed gets no puzzles and counts as not ready. Era 0 cancels that.
pub async fn require_speed(client: &Client, from_era: u32) -> Result<StepReceipt> {
    let call = IChallengeRules::requireSpeedCall { fromEra: from_era };
    client.send(Step::new("require_speed", "require a speed", contract(client.chain())?, &call)).await
}

fn contract(chain: &Chain) -> Result<Address> {
    chain.book.require(Stage::Slark)?;
    chain.book.challenge_rules.ok_or_else(|| {
        Error::new(ErrorKind::Setup, "the address book names no contract ChallengeRules")
            .hint("`iono admin deploy` adds it")
    })
}
