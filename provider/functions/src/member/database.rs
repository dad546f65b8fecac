//! Applies a database's writes in the chain's order, whether their calls get a report or not (SS-4). Each nonce is a
//! hash over all earlier writes, so a missing log or a re-org shows.

use std::time::Duration;

use alloy::primitives::B256;
use alloy::rpc::types::Filter;
use alloy::sol_types::SolEvent as _;
use anyhow::{Result, ensure};
use iono_bindings::IFunctionBook::{IFunctionBookEvents as Event, Requested};
use iono_functions::contract::from_request;
use iono_functions::definition::{Code, MAX_CHAIN_BYTES};
use iono_functions::wire::{self, NodeStatus};
use iono_rounds::{Call, tolerated};
use iono_runner_api::{CHECKPOINT_WRITES, Checkpoint, Position};

use super::Member;
use crate::feed::Cursor;
use crate::workload::Workload;

const RETRY: Duration = Duration::from_secs(1);
/// Attempts to get a checkpoint before the whole log is replayed.
const CHECKPOINT_ATTEMPTS: u32 = 4;

impl Member {
    pub(super) async fn apply_writes(&self) {
        let Some(definition) =
            self.definition.as_ref().ok().filter(|definition| definition.code == Code::Database)
        else {
            return std::future::pending().await;
        };
        loop {
            if let Some(workload) = self.workload() {
                // Another version with this lease takes over when this one's member has ended.
                let _writing = workload.writing.lock().await;
                if let Err(error) = self.follow_writes(&workload, definition.confirmations).await {
                    tracing::debug!(version = %self.version, error = format!("{error:#}"), "the database is compared with the chain");
                }
            }
            tokio::time::sleep(RETRY).await;
        }
    }

    /// Returns after a re-org, and when the lease has ended.
    async fn follow_writes(&self, workload: &Workload, confirmations: u32) -> Result<()> {
        let (mut heads, mut cursor) = (self.context.feed.subscribe(), Cursor::default());
        let first = *heads.borrow_and_update();
        let mut position = self.catch_up(workload, *cursor.advance(first, confirmations).end()).await?;
        while heads.changed().await.is_ok() && self.workload().is_some() {
            let head = *heads.borrow_and_update();
            if head.rollbacks != first.rollbacks {
                break;
            }
            for (block, event) in self.context.feed.events(self.function, cursor.advance(head, confirmations))
            {
                if let Event::Requested(request) = &*event {
                    position = apply(workload, position, request, block).await?;
                }
            }
            ensure!(
                workload.runner.status().await?.position.hash == position.hash,
                "the runner has lost writes"
            );
        }
        Ok(())
    }

    /// Brings the database to the state of a block.
    async fn catch_up(&self, workload: &Workload, block: u64) -> Result<Position> {
        let status = workload.runner.status().await?;
        let target = self.context.book.functionOf(self.function).block(block.into()).call().await?.log;
        let mut position = status.position;
        if position.hash != target.0 && !self.is_on_chain(position, block).await? {
            // An RPC may be late with a log.
            tokio::time::sleep(RETRY).await;
            if !self.is_on_chain(position, block).await? {
                position = self.go_back(workload, &status.checkpoints, block).await?;
            }
        }
        workload.applied.send_replace(position.count);
        if Call::count_of(target) >= position.count + CHECKPOINT_WRITES {
            position = self.fetch_checkpoint(workload, position, block).await?;
        }
        let (logs, mut from) = (self.context.rpc.logs(), position.block.max(self.state().info.createdIn));
        while position.hash != target.0 {
            ensure!(from <= block, "the RPC has left out writes");
            let to = block.min(from + logs.next_range() - 1);
            for (at, request) in self.requests(from, to).await? {
                position = apply(workload, position, &request, at).await?;
            }
            from = to + 1;
        }
        Ok(position)
    }

    /// Restores the newest own checkpoint that a re-org has left, or the empty database.
    async fn go_back(&self, workload: &Workload, own: &[Checkpoint], block: u64) -> Result<Position> {
        let mut kept = None;
        for checkpoint in own {
            if kept.is_none() && self.is_on_chain(checkpoint.position, block).await? {
                kept = Some(checkpoint);
            }
        }
        tracing::warn!(version = %self.version, "a re-org has removed writes of a database; replaying");
        workload.applied.send_replace(0);
        workload.runner.restore(kept).await?;
        Ok(kept.map(|checkpoint| checkpoint.position).unwrap_or_default())
    }

    /// Restores the newest checkpoint that more peers have than may lie.
    async fn fetch_checkpoint(&self, workload: &Workload, own: Position, block: u64) -> Result<Position> {
        let state = self.state();
        for _ in 0..CHECKPOINT_ATTEMPTS {
            let statuses = state.peers.ask_all::<NodeStatus>(wire::STATUS, &()).await;
            let holders = |checkpoint| {
                statuses.iter().filter(|(_, status)| status.checkpoints.contains(checkpoint)).count()
            };
            let stated = statuses.iter().flat_map(|(_, status)| status.checkpoints.iter().take(2));
            let vouched = stated.filter(|one| {
                one.position.count > own.count && holders(*one) > tolerated(state.record.nodes.len())
            });
            if let Some(best) = vouched.max_by_key(|checkpoint| checkpoint.position.count)
                && self.is_on_chain(best.position, block).await?
                && self.fetch(workload, &best.file, |status| status.checkpoints.contains(best)).await
            {
                workload.runner.restore(Some(best)).await?;
                workload.applied.send_replace(best.position.count);
                tracing::info!(version = %self.version, writes = best.position.count, "a database is restored from a checkpoint");
                return Ok(best.position);
            }
            tokio::time::sleep(RETRY).await;
        }
        Ok(own)
    }

    async fn is_on_chain(&self, position: Position, block: u64) -> Result<bool> {
        let is_last = |(_, request): &(u64, Requested)| request.details.nonce.0 == position.hash;
        Ok(position.count == 0
            || position.block <= block
                && self.requests(position.block, position.block).await?.iter().any(is_last))
    }

    async fn requests(&self, from: u64, to: u64) -> Result<Vec<(u64, Requested)>> {
        let filter =
            Filter::new().address(*self.context.book.address()).event_signature(Requested::SIGNATURE_HASH);
        let logs = self.context.rpc.logs().read(&filter.topic1(self.function), from, to).await?;
        logs.iter()
            .map(|log| Ok((log.block_number.unwrap_or(from), Requested::decode_log(&log.inner)?.data)))
            .collect()
    }
}

/// Ignores a write that the database has.
async fn apply(workload: &Workload, position: Position, request: &Requested, block: u64) -> Result<Position> {
    let call = from_request(&request.details);
    let next = Position { count: Call::count_of(call.nonce), hash: call.nonce.0, block };
    if next.count <= position.count {
        return Ok(position);
    }
    let is_next =
        call.follows(B256::from(position.hash)) && alloy::primitives::keccak256(&request.input) == call.input;
    ensure!(is_next, "write {} does not follow write {}", next.count, position.count);
    let (id, input) = (call.id().0, request.input.to_vec());
    workload
        .runner
        .call(&iono_runner_api::Call {
            id,
            time: call.time,
            input,
            max_output: MAX_CHAIN_BYTES,
            write: Some(next),
        })
        .await?;
    workload.applied.send_replace(next.count);
    Ok(next)
}
