//! Fills an empty index with the commits up to a moment.

use std::ops::ControlFlow;

use futures::future::join_all;
use iono_storage_api::{Code, ServiceError};
use iono_vault::{Head, MAX_CLOCK_SKEW};

use super::end_search::EndSearch;
use super::{Moment, commits};
use crate::holders::HolderResponse;
use crate::index::{Download, Index};
use crate::stage::now;

/// Reads from `source`, which is one of `all` holders that answer.
pub(super) async fn replay(
    source: &HolderResponse,
    all: &[HolderResponse],
    past: &Index,
    moment: Moment,
) -> Result<(), ServiceError> {
    let mut start_time = 0;
    if let Some(origin) = commits::origin(&source.holder, &past.keys).await? {
        Download::fetch(past, &source.holder, origin).await?;
        // A later record comes from a machine with a wrong clock.
        start_time =
            past.newest_record_time(origin.signed_at.saturating_add(MAX_CLOCK_SKEW.as_secs())).await?;
    }
    let mut reached = past.head().await?;
    let last_wanted = match moment {
        Moment::Time(unix_time) => last_commit_until(source, past, start_time, unix_time).await?,
        Moment::Commit(number) => Some(number).filter(|number| *number >= reached.number),
    };
    let last_wanted = last_wanted.ok_or_else(|| Code::Behind.because("its journal begins later"))?;
    while reached.number < last_wanted {
        let page = commits::page(&source.holder, reached.number, last_wanted).await?;
        let applied = past.apply(&page).await?;
        if applied.number <= reached.number {
            return Err(Code::Invalid.because("it lacks commits"));
        }
        reached = applied;
    }
    require_agreement(all, reached).await
}

/// Returns `None` if `past`, whose newest record has `start_time`, is beyond `unix_time` already.
async fn last_commit_until(
    source: &HolderResponse,
    past: &Index,
    start_time: u64,
    unix_time: u64,
) -> Result<Option<u64>, ServiceError> {
    let start = past.head().await?;
    let mut search = EndSearch::new(start.number, start_time, unix_time, now());
    if search.begins_too_late() {
        return Ok(None);
    }
    commits::visit_after(source, &past.keys, start, |_, changes| match changes {
        Some(changes) => search.add(&changes),
        None => ControlFlow::Break(()),
    })
    .await?;
    Ok(Some(search.last_wanted()))
}

/// One holder can have commits that were never acknowledged. So most of those that show this place have to agree.
async fn require_agreement(all: &[HolderResponse], head: Head) -> Result<(), ServiceError> {
    if head.number == 0 {
        return Ok(());
    }
    let requests: Vec<_> = all.iter().map(|answer| answer.holder.commit(head.number)).collect();
    let shown: Vec<_> = join_all(requests).await.into_iter().flatten().collect();
    let agreeing = shown.iter().filter(|commit| commit.hash() == head.hash).count();
    if 2 * agreeing > shown.len() { Ok(()) } else { Err(Code::Conflict.because("it has another journal")) }
}
