//! A market can be launched in stages: groups of contracts that governance announces and installs later, at addresses
//! that are reserved for them. This check tells a user which stages are still missing and which are announced, and
//! warns of code at an address that should still be empty.

use iono_bindings::{Stage, pending_announcements};
use iono_error::Result;
use iono_reader::chain::{CallContext as _, Chain};
use iono_staking::governance::one_line;

use super::{Finding, State, UNREAD, finding};
use crate::addresses::deployed;

/// Reports on the stages of the market. Returns `None` for a market that was launched whole.
pub(super) async fn stages(chain: &Chain) -> Result<Option<Finding>> {
    let Some(stages) = chain.book.stages() else { return Ok(None) };
    // A contract at a reserved address has its powers as soon as it is deployed, even while its stage counts as
    // missing and programs do not use it.
    let missing_contracts: Vec<&str> = chain.book.lacking().flat_map(Stage::contracts).copied().collect();
    let deployed_early = deployed(chain, stages, missing_contracts.into_iter()).await?;
    if !deployed_early.is_empty() {
        let advice =
            "distrust this market, unless `iono admin stage list` shows that the rest is being installed";
        let detail = format!("a missing stage has code at {}: {advice}", deployed_early.join(", "));
        return Ok(Some(finding("stages", State::Lacks, detail)));
    }
    let pending = pending_announcements(&chain.rpc, stages).await.or_call(UNREAD)?;
    let announced: Vec<String> = pending.iter().map(|(_, announced)| one_line(&announced.stage)).collect();
    let lacking: Vec<&str> = chain.book.lacking().map(Stage::name).collect();

    let mut facts = Vec::new();
    if !lacking.is_empty() {
        facts.push(format!("it lacks {}", lacking.join(", ")));
    }
    if !announced.is_empty() {
        facts.push(format!("governance has announced {}", announced.join(", ")));
    }
    Ok(Some(if facts.is_empty() {
        finding("stages", State::Ok, "it has all")
    } else {
        finding("stages", State::Later, format!("{}: `iono admin stage list`", facts.join("; ")))
    }))
}
