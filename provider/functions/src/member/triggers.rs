//! Starts the calls of schedules, logs and audits (SS-3, SS-4). All nodes derive the same call from the chain.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use alloy::primitives::{Address, B256, Bytes, keccak256};
use alloy::providers::Provider as _;
use alloy::rpc::types::Filter;
use alloy::sol_types::SolValue as _;
use anyhow::{Context as _, Result};
use iono_functions::contract::{self, is_current};
use iono_functions::database::Query;
use iono_functions::definition::{Code, Definition, MAX_CHAIN_BYTES};
use iono_functions::trigger::{Schedule, Trigger, draw};
use iono_rounds::{Account, Call, Kind};

use super::Member;
use super::rounds::Job;

/// Seconds of a schedule that are made up for after a gap.
const LATE_SECONDS: u64 = 60;
/// Blocks that are made up for after a gap.
const LATE_BLOCKS: u64 = 64;
/// Blocks that are searched again, since an RPC may be late with their logs, or a re-org may replace them.
const OVERLAP: u64 = 6;

/// A call that is due.
struct Due {
    nonce: B256,
    time: u64,
    input: Bytes,
}

impl Member {
    pub(super) async fn watch_triggers(self: &Arc<Self>) {
        let Some(definition) =
            self.definition.as_ref().ok().filter(|definition| !definition.triggers.is_empty())
        else {
            return std::future::pending().await;
        };
        let (mut heads, mut last_time, mut last_block) = (self.context.feed.subscribe(), 0, 0);
        // By nonce, with the time of each.
        let mut started: HashMap<B256, u64> = HashMap::new();
        let (mut block_times, mut rollbacks) = (HashMap::new(), 0);
        while heads.changed().await.is_ok() {
            let (head, state) = (*heads.borrow_and_update(), self.state());
            let has_ended = state.record.endsAt != 0
                && head.timestamp > state.record.endsAt + u64::from(state.record.terms.timeout);
            if self.setup(Kind::Trigger).is_none() || has_ended || self.require_ready().is_err() {
                continue;
            }
            let confirmed = (head.number + 1).saturating_sub(definition.confirmations.into());
            let blocks = (last_block.min(confirmed) + 1)
                .saturating_sub(OVERLAP)
                .max(confirmed.saturating_sub(LATE_BLOCKS))..=confirmed;
            let times = (last_time + 1).max(head.timestamp.saturating_sub(LATE_SECONDS))..=head.timestamp;
            block_times.retain(|block, _| rollbacks == head.rollbacks && blocks.contains(block));
            rollbacks = head.rollbacks;
            let mut is_complete = true;
            for trigger in &definition.triggers {
                match self.due(definition, trigger, times.clone(), blocks.clone(), &mut block_times).await {
                    Ok(found) => {
                        for due in found.into_iter().filter(|due| is_current(&state.record, due.time)) {
                            if started.insert(due.nonce, due.time) != Some(due.time) {
                                self.start_trigger(due).await;
                            }
                        }
                    }
                    Err(error) => {
                        is_complete = false;
                        tracing::debug!(version = %self.version, %error, "a trigger cannot be read");
                    }
                }
            }
            started.retain(|_, time| *time + 3_600 > head.timestamp);
            (last_time, last_block) = (head.timestamp, if is_complete { confirmed } else { last_block });
        }
    }

    async fn due(
        &self,
        definition: &Definition,
        trigger: &Trigger,
        times: RangeInclusive<u64>,
        blocks: RangeInclusive<u64>,
        block_times: &mut HashMap<u64, u64>,
    ) -> Result<Vec<Due>> {
        let mut found = Vec::new();
        match trigger {
            Trigger::Cron { schedule, input } => {
                let schedule = Schedule::parse(schedule).map_err(anyhow::Error::msg)?;
                let due = |time: u64| Due {
                    nonce: trigger.nonce(&time.to_be_bytes()),
                    time,
                    input: input.clone().into_bytes().into(),
                };
                found.extend(times.filter(|time| schedule.has(*time)).map(due));
            }
            Trigger::Log { address, event } => {
                let filter = Filter::new().address(*address).event_signature(*event);
                // A re-org may move a transaction, but keeps the order of its logs.
                let mut counts: HashMap<B256, u32> = HashMap::new();
                for log in self.context.rpc.logs().read(&filter, *blocks.start(), *blocks.end()).await? {
                    let (transaction, block) =
                        log.transaction_hash.zip(log.block_number).context("a log without a block")?;
                    let count = counts.entry(transaction).and_modify(|count| *count += 1).or_default();
                    let nonce = trigger.nonce(&[transaction.as_slice(), &count.to_be_bytes()].concat());
                    let input =
                        (*address, log.topics().to_vec(), log.data().data.clone()).abi_encode_params();
                    let time = match log.block_timestamp {
                        Some(time) => time,
                        None => self.time_of(block, block_times).await?,
                    };
                    found.extend((input.len() <= MAX_CHAIN_BYTES).then(|| Due {
                        nonce,
                        time,
                        input: input.into(),
                    }));
                }
            }
            Trigger::Random(mean) => {
                for block in blocks {
                    let Some(seed) =
                        self.context.feed.hash(block).and_then(|hash| draw(self.function, hash, *mean))
                    else {
                        continue;
                    };
                    let input = if definition.code == Code::Database {
                        let log =
                            self.context.book.functionOf(self.function).block(block.into()).call().await?.log;
                        Query::Audit(seed).input(Call::count_of(log))
                    } else {
                        seed.to_vec()
                    };
                    found.push(Due {
                        nonce: trigger.nonce(&block.to_be_bytes()),
                        time: self.time_of(block, block_times).await?,
                        input: input.into(),
                    });
                }
            }
        }
        Ok(found)
    }

    async fn time_of(&self, block: u64, known: &mut HashMap<u64, u64>) -> Result<u64> {
        if let Some(time) = known.get(&block) {
            return Ok(*time);
        }
        let found = self.context.rpc.provider().get_block_by_number(block.into()).await?;
        Ok(*known.entry(block).or_insert(found.context("the RPC lacks a block")?.header.timestamp))
    }

    async fn start_trigger(self: &Arc<Self>, Due { nonce, time, input }: Due) {
        let account =
            Account { payer: self.state().info.owner, caller: Address::ZERO, kind: Kind::Trigger, epoch: 0 };
        let mut call = Call { version: self.version, account, time, nonce, input: keccak256(&input) };
        let admit = async {
            call.account.epoch = self.budget(&call).await?.record.epoch;
            // Before a restart, or in another version, it may have been delivered.
            let is_open =
                time > self.started_at || self.context.book.isOpen(contract::to_call(&call)).call().await?;
            anyhow::ensure!(is_open, "it was delivered");
            self.admit(&call, None).await.map_err(|error| anyhow::anyhow!(error.body.message))
        };
        match admit.await {
            Ok(admission) => drop(self.start(Job {
                call,
                input,
                block: 0,
                signed: None,
                is_first: false,
                admission: Some(admission),
            })),
            Err(error) => {
                metrics::counter!("iono_function_triggers_skipped_total").increment(1);
                tracing::debug!(version = %self.version, %error, "a trigger is skipped");
            }
        }
    }
}
