//! What a market that is launched in stages lacks, and what is announced.

use iono_bindings::{Stage, pending_announcements};
use iono_client::Result;
use iono_client::chain::{CallContext as _, Chain};
use iono_client::governance::one_line;

use super::{Finding, State, UNREAD, finding};

/// `None` for a market that was launched whole.
pub(super) async fn stages(chain: &Chain) -> Result<Option<Finding>> {
    let Some(stages) = chain.book.stages() else { return Ok(None) };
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
