//! Gets the ballots that a proposal names. Each comes from its author, so that all operators share the sending, and
//! only otherwise from the submitter.
//!
//! After a slot, one operator, the *submitter*, proposes a report. Its proposal only *names* the ballots that it has
//! counted, each by its author and a hash. An operator needs the ballots themselves to count them again before it
//! signs.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use futures::future::join_all;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use iono_challenge::{Ballot, BallotName};
use iono_daemon::peers::PeerResponse;

use crate::calendar::whole_seconds;
use crate::node::{Node, PEER_TIMEOUT};
use crate::peer_request::PeerRequest;
use crate::slot::ActiveSlot;

/// Ballots that are fetched at the same time.
const CONCURRENT: usize = 64;
/// The shortest wait for an author, which otherwise gets a tenth of a turn.
const MIN_AUTHOR_TIMEOUT: Duration = Duration::from_secs(1);
const MAX_AUTHOR_TIMEOUT: Duration = Duration::from_secs(10);

/// The valid ballots with these names, in any order.
pub(crate) async fn fetch_ballots(
    node: &Node,
    slot: &Arc<ActiveSlot>,
    submitter: u32,
    names: &[BallotName],
) -> Result<Vec<Ballot>> {
    let ballots = stream::iter(names.to_vec()).map(|name| fetch(node, slot, submitter, name));
    ballots.buffer_unordered(CONCURRENT).try_collect().await
}

async fn fetch(node: &Node, slot: &Arc<ActiveSlot>, submitter: u32, name: BallotName) -> Result<Ballot> {
    if let Some(known) = slot.ballot(name.operator).filter(|known| known.name() == name) {
        return Ok(known);
    }
    let author = name.operator;
    if author != submitter && Some(author) != node.number() {
        match fetch_from_author(node, slot, author).await {
            Ok(ballot) if ballot.name() == name => return Ok(ballot),
            Ok(_) => tracing::debug!(author, "it has another ballot; asking the submitter instead"),
            Err(error) => {
                tracing::debug!(author, error = format!("{error:#}"), "asking the submitter instead")
            }
        }
    }
    let fetched = fetch_from(node, slot, submitter, author, PEER_TIMEOUT).await;
    let fetched = fetched
        .and_then(|ballot| Some(ballot).filter(|ballot| ballot.name() == name).context("it has another"));
    fetched.with_context(|| format!("the submitter did not send the ballot of operator {author}"))
}

/// Finds a member whose ballot the proposal leaves out, although this node has it or can fetch it from its author. A
/// fetched ballot is kept for the next turn.
pub(crate) async fn find_omitted(node: &Node, slot: &Arc<ActiveSlot>, names: &[BallotName]) -> Option<u32> {
    let members = slot.set.members.iter().map(|member| member.operator);
    let omitted: Vec<u32> =
        members.filter(|member| names.iter().all(|name| name.operator != *member)).collect();
    let find = async |author| {
        let is_there = slot.ballot(author).is_some() || fetch_from_author(node, slot, author).await.is_ok();
        is_there.then_some(author)
    };
    let found: Vec<_> = omitted.into_iter().map(find).collect();
    join_all(found).await.into_iter().flatten().next()
}

async fn fetch_from_author(node: &Node, slot: &Arc<ActiveSlot>, author: u32) -> Result<Ballot> {
    let timeout = whole_seconds(slot.times.turn / 10).clamp(MIN_AUTHOR_TIMEOUT, MAX_AUTHOR_TIMEOUT);
    fetch_from(node, slot, author, author, timeout).await
}

/// Fetches the ballot of `author` from `source`. Any valid one is kept, even if the proposal names another, since a
/// source sends this node each ballot only twice.
async fn fetch_from(
    node: &Node,
    slot: &Arc<ActiveSlot>,
    source: u32,
    author: u32,
    timeout: Duration,
) -> Result<Ballot> {
    let limit = Ballot::max_compact_bytes(slot.duties(author).providers);
    let request = PeerRequest::get(format!("/v2/ballots/{author}"), limit).within(timeout);
    let bytes = match request.send(node, slot, source).await? {
        PeerResponse::Taken(bytes) => bytes,
        PeerResponse::Refused { error, .. } => bail!("it answers {error}"),
    };
    let ballot = Ballot::from_compact(&bytes).context("its answer is no ballot")?;
    ensure!(ballot.operator == author, "it sends the ballot of another operator");
    let ballot = slot.verify(node.deployment.domain, ballot).await?;
    let from = if source == author { "author" } else { "submitter" };
    metrics::counter!("iono_slark_ballots_fetched_total", "from" => from).increment(1);
    slot.add_ballot(ballot.clone(), None);
    Ok(ballot)
}
