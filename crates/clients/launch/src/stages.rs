//! Adds stages to a market that was launched without them: governance announces a stage's code, and after the notice
//! anybody installs it (docs/reference/stages.md).
//!
//! A *stage* is a group of contracts, its *parts*. An announcement has the hash of each part's code and its
//! constructor's arguments. The *notice* is the time that has to pass before they can be installed.

#[cfg(test)]
mod tests;

use alloy::primitives::{Address, Bytes, U256, keccak256};
use iono_bindings::{IStages, Stage, StageAnnouncement, StagePart, pending_announcements};
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::{CallContext as _, Chain};
use iono_staking::governance::one_line;
use iono_time::format::format_span;
use iono_transactor::Transactor;
use iono_transactor::tx::{Step, StepReceipt};
use serde::Serialize;

use crate::addresses::deployed;
use crate::contracts::Contracts;
use crate::parameters::Parameters;
use crate::plan::Plan;
use crate::script::simulate;
use crate::value::Origin;

/// The name under which the optional parts of a plan are announced.
pub const OPTIONAL_PARTS: &str = "optional";
const UNREAD: &str = "cannot read the announcements";

/// What a market has, and what is to come.
#[derive(Debug, Serialize)]
pub struct MarketStages {
    /// The stages after the first.
    pub stages: Vec<StageStatus>,
    /// The announcements that are neither cancelled nor wholly installed.
    pub announced: Vec<Announced>,
}

/// One of the stages after the first.
#[derive(Debug, Serialize)]
pub struct StageStatus {
    /// The stage's name.
    pub stage: &'static str,
    /// What users can do only with the stage.
    pub purpose: &'static str,
    /// Whether the market has the stage.
    pub present: bool,
}

/// Contracts that governance wants to add.
#[derive(Debug, Serialize)]
pub struct Announced {
    /// The stage, as governance calls it. Only `contracts` say what is added.
    pub stage: String,
    /// The contracts that are still to be installed.
    pub contracts: Vec<String>,
    /// Whether others of its contracts are installed already.
    pub is_begun: bool,
    /// The unix time at which the notice ends.
    pub from: u64,
    /// Whether this program has the code of all of them. That says nothing about their parameters.
    pub known_code: bool,
}

/// The result of [`announce`].
#[derive(Debug, Serialize)]
pub struct Notice {
    /// The announcement.
    #[serde(flatten)]
    pub announced: Announced,
    /// What was sent; nothing if governance has announced exactly these contracts before.
    pub transactions: Vec<StepReceipt>,
}

/// Reads the stages of a market that was launched in stages.
pub async fn list(chain: &Chain, contracts: &Contracts) -> Result<MarketStages> {
    let pending = pending(chain).await?;
    let status = |stage: Stage| StageStatus {
        stage: stage.name(),
        purpose: stage.purpose(),
        present: !chain.book.lacks(stage),
    };
    Ok(MarketStages {
        stages: Stage::ALL.map(status).into(),
        announced: pending.iter().map(|(_, announcement)| describe(announcement, contracts)).collect(),
    })
}

/// Begins the notice for a stage or for the [`OPTIONAL_PARTS`], with the parameters of a plan or of the environment. The
/// client's account has to govern.
pub async fn announce(
    transactor: &Transactor,
    contracts: &Contracts,
    stage: &str,
    plan: Option<&Plan>,
) -> Result<Notice> {
    let chain = transactor.chain();
    let parts = rehearse(chain, contracts, stage, plan).await?;
    let mut transactions = Vec::new();
    let pending = pending(chain).await?;
    if let Some(rival) = pending.iter().map(|(_, other)| other).find(|other| competes(other, stage, &parts)) {
        let label = one_line(&rival.stage);
        let why = format!("`{label}` is announced for these contracts, with other code or other parameters");
        let hint =
            format!("nothing was sent; governance withdraws it with `iono admin stage cancel {label}`");
        return Err(Error::new(ErrorKind::Refused, why).hint(hint));
    }
    if pending.iter().all(|(_, earlier)| earlier.stage != stage) {
        let call = IStages::announceCall { stage: stage.to_owned(), parts };
        let step = Step::new("announce_stage", format!("announce {stage}"), stages_of(chain)?, &call);
        transactions.push(transactor.send(step).await?);
    }
    let (_, announcement) = newest(chain, stage).await?.ok_or_else(|| not_announced(stage))?;
    Ok(Notice { announced: describe(&announcement, contracts), transactions })
}

/// Deploys what is left of an announced stage. Anybody may do that after the notice. A stage that the market has needs no
/// transaction.
pub async fn install(
    transactor: &Transactor,
    contracts: &Contracts,
    stage: &str,
) -> Result<Vec<StepReceipt>> {
    let chain = transactor.chain();
    let Some((number, announcement)) = newest(chain, stage).await? else {
        let is_present = Stage::named(stage).is_some_and(|stage| !chain.book.lacks(stage));
        return if is_present { Ok(Vec::new()) } else { Err(not_announced(stage)) };
    };
    let (_, now) = chain.head().await?;
    let wait_seconds = announcement.from.to::<u64>().saturating_sub(now);
    if wait_seconds > 0 {
        let why = format!("the notice for `{stage}` ends in {}", format_span(wait_seconds));
        return Err(Error::new(ErrorKind::Refused, why).hint("nothing was sent; repeat the command then"));
    }

    let mut steps = Vec::new();
    for part in remaining_parts(&announcement) {
        let name = one_line(&part.name);
        let code = creation_code(part, contracts).ok_or_else(|| {
            Error::new(ErrorKind::Setup, format!("this program lacks the announced code of {name}"))
                .hint("nothing was sent; use the `iono` or the --repository that has announced it")
        })?;
        let call = IStages::installCall { number: U256::from(number), initCode: code };
        steps.push(Step::new("install", format!("deploy {name}"), stages_of(chain)?, &call));
    }
    send_in_order(transactor, steps).await
}

/// Withdraws the announcements of a stage. The client's account has to govern.
pub async fn cancel(transactor: &Transactor, stage: &str) -> Result<Vec<StepReceipt>> {
    let chain = transactor.chain();
    let mut steps = Vec::new();
    for (number, announcement) in pending(chain).await? {
        if one_line(&announcement.stage) == stage {
            let call = IStages::cancelCall { number: U256::from(number) };
            steps.push(Step::new("cancel_stage", format!("cancel {stage}"), stages_of(chain)?, &call));
        }
    }
    // A mistyped name must not look like a cancellation.
    if steps.is_empty() {
        let why = format!("`{stage}` is not announced");
        return Err(Error::new(ErrorKind::NotFound, why).hint("`iono admin stage list` shows what is"));
    }
    send_in_order(transactor, steps).await
}

async fn send_in_order(transactor: &Transactor, steps: Vec<Step>) -> Result<Vec<StepReceipt>> {
    let sender = transactor.sender().await?;
    let mut transactions = Vec::new();
    // Each step is simulated only after the one before, on which it depends.
    for step in steps {
        transactions.extend(sender.send(step).await?);
    }
    sender.finish()?;
    Ok(transactions)
}

/// Has the script create a stage's missing contracts in a simulation, and returns them.
async fn rehearse(
    chain: &Chain,
    contracts: &Contracts,
    stage: &str,
    plan: Option<&Plan>,
) -> Result<Vec<StagePart>> {
    let stages = stages_of(chain)?;
    let prerequisites = Stage::named(stage).map_or(&[Stage::Functions][..], Stage::prerequisites);
    for needed in prerequisites {
        chain.book.require(*needed)?;
    }
    let launcher = chain.book.launching_account().unwrap_or_default();
    let mut parameters = match plan {
        Some(plan) => Parameters::from_plan(plan, launcher)?,
        None => Parameters::from_environment(),
    };
    let test_dollar = deployed(chain, stages, std::iter::once("DevDollar")).await?;
    parameters.set_devnet(!test_dollar.is_empty());
    parameters.set("ANNOUNCED_STAGE", stage, Origin::Default);
    let parts = simulate(contracts, chain, launcher, &parameters).await?.parts;
    if parts.is_empty() {
        let why = format!("there is nothing of `{stage}` that this market lacks and can have");
        return Err(Error::new(ErrorKind::Refused, why).hint("`iono admin stage list` shows what it has"));
    }
    Ok(parts)
}

fn stages_of(chain: &Chain) -> Result<Address> {
    chain.book.stages().ok_or_else(|| {
        Error::new(ErrorKind::Setup, "this market was launched whole, and not in stages")
            .hint("`iono admin check` says what it lacks")
    })
}

async fn pending(chain: &Chain) -> Result<Vec<(u64, StageAnnouncement)>> {
    pending_announcements(&chain.rpc, stages_of(chain)?).await.or_call(UNREAD)
}

async fn newest(chain: &Chain, stage: &str) -> Result<Option<(u64, StageAnnouncement)>> {
    Ok(pending(chain).await?.into_iter().rfind(|(_, announcement)| announcement.stage == stage))
}

fn not_announced(stage: &str) -> Error {
    Error::new(ErrorKind::NotFound, format!("`{stage}` is not announced"))
        .hint(format!("governance does that with `iono admin stage announce {stage}`"))
}

/// Whether another announcement conflicts with these parts: it has the same stage's name with other parts, or has one
/// of the same contracts under another name. Governance chooses the name freely, so that alone does not tell what an
/// announcement installs.
fn competes(other: &StageAnnouncement, stage: &str, parts: &[StagePart]) -> bool {
    let theirs = remaining_parts(other);
    if other.stage == stage {
        return theirs != parts;
    }
    theirs.iter().any(|their| parts.iter().any(|part| part.name == their.name))
}

fn remaining_parts(announcement: &StageAnnouncement) -> &[StagePart] {
    announcement.parts.get(announcement.installed as usize..).unwrap_or_default()
}

fn describe(announcement: &StageAnnouncement, contracts: &Contracts) -> Announced {
    let parts = remaining_parts(announcement);
    Announced {
        stage: one_line(&announcement.stage),
        contracts: parts.iter().map(|part| one_line(&part.name)).collect(),
        is_begun: announcement.installed > 0,
        from: announcement.from.to(),
        known_code: parts.iter().all(|part| creation_code(part, contracts).is_some()),
    }
}

/// The code that has the announced hash; `None` if these contracts have other code under that name, or none.
fn creation_code(part: &StagePart, contracts: &Contracts) -> Option<Bytes> {
    let artifacts = contracts.artifacts(&part.name).ok()?;
    let mut codes = artifacts.iter().map(|artifact| [&artifact.creation[..], &part.arguments[..]].concat());
    codes.find(|code| keccak256(code) == part.codeHash).map(Bytes::from)
}
