//! Starts the calls of schedules, logs and audits (SS-3, SS-4). All nodes derive the same call from the chain.

use std::collections::HashMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use alloy::primitives::{Address, B256, Bytes, keccak256};
use alloy::providers::Provider as _;
use alloy::rpc::types::Filter;
use alloy::sol_types::SolValue as _;
use anyhow::{Context as _, Result, anyhow, ensure};
use iono_functions::contract::{self, is_current};
use iono_functions::database::Query;
use iono_functions::definition::{Definition, MAX_CHAIN_BYTES};
use iono_functions::trigger::{Schedule, Trigger, draw};
use iono_rounds::{Account, Call, Kind};
use iono_time::HOUR;

use crate::accounts::Accounts;
use crate::feed::Head;
use crate::readiness::Readiness;
use crate::rounds::{Job, Origin, Rounds};
use crate::version::{State, Version};

/// How much of a schedule a node makes up for after an outage.
const MAX_LATE_SECS: u64 = 60;
/// How many blocks a node makes up for after an outage.
const MAX_LATE_BLOCKS: u64 = 64;
/// How many blocks are searched again, since an RPC may be late with their logs, or a re-org may replace them.
const OVERLAP_BLOCKS: u64 = 6;

pub(crate) struct TriggerWatcher {
    version: Arc<Version>,
    readiness: Arc<Readiness>,
    accounts: Arc<Accounts>,
    rounds: Arc<Rounds>,
    /// The last unix second that was searched for ticks of schedules.
    searched_time: u64,
    /// The last block that was searched for all triggers without a failure.
    searched_block: u64,
    /// The time of each call that was found in the last hour, by its nonce. Searches overlap, and find it again.
    found: HashMap<B256, u64>,
    /// The unix times of the blocks that are being searched, by their numbers.
    block_times: HashMap<u64, u64>,
    /// The number of re-orgs when `block_times` were read.
    rollbacks: u64,
}

/// The part of the chain in which one search looks.
struct Window {
    /// Unix seconds, for schedules.
    times: RangeInclusive<u64>,
    /// Confirmed blocks, for logs and random draws.
    blocks: RangeInclusive<u64>,
}

/// A call that a trigger asks for.
struct Firing {
    nonce: B256,
    /// Unix seconds.
    time: u64,
    input: Bytes,
}

impl TriggerWatcher {
    pub(crate) fn new(
        version: Arc<Version>,
        readiness: Arc<Readiness>,
        accounts: Arc<Accounts>,
        rounds: Arc<Rounds>,
    ) -> Self {
        Self {
            version,
            readiness,
            accounts,
            rounds,
            searched_time: 0,
            searched_block: 0,
            found: HashMap::new(),
            block_times: HashMap::new(),
            rollbacks: 0,
        }
    }

    /// Never returns.
    pub(crate) async fn run(mut self) {
        let version = Arc::clone(&self.version);
        let definition = match &version.definition {
            Ok(definition) if !definition.triggers.is_empty() => definition,
            _ => return std::future::pending().await,
        };
        let mut heads = version.context.feed.subscribe();
        while heads.changed().await.is_ok() {
            let head = *heads.borrow_and_update();
            let state = version.state();
            if self.can_run_calls(&state, head) {
                self.search(definition, &state, head).await;
            }
        }
    }

    fn can_run_calls(&self, state: &State, head: Head) -> bool {
        let are_all_calls_overdue =
            state.ends_at().is_some_and(|ends_at| head.timestamp > state.deadline(ends_at));
        state.setup(Kind::Trigger).is_some()
            && !are_all_calls_overdue
            && self.readiness.require_ready().is_ok()
    }

    /// Starts the calls that have become due up to this block.
    async fn search(&mut self, definition: &Definition, state: &State, head: Head) {
        let window = self.window(head, definition.confirmations);
        if self.rollbacks != head.rollbacks {
            self.rollbacks = head.rollbacks;
            self.block_times.clear();
        }
        self.block_times.retain(|block, _| window.blocks.contains(block));

        let mut is_complete = true;
        for trigger in &definition.triggers {
            match self.firings(trigger, &window).await {
                Ok(firings) => self.start_new(firings, state).await,
                Err(error) => {
                    is_complete = false;
                    tracing::debug!(version = %self.version.id, %error, "a trigger cannot be read");
                }
            }
        }
        self.found.retain(|_, time| *time + HOUR > head.timestamp);
        self.searched_time = head.timestamp;
        if is_complete {
            self.searched_block = *window.blocks.end();
        }
    }

    fn window(&self, head: Head, confirmations: u32) -> Window {
        let first_time = (self.searched_time + 1).max(head.timestamp.saturating_sub(MAX_LATE_SECS));
        let last_block = head.confirmed_block(confirmations);
        // After a re-org the chain can be shorter than what was searched.
        let first_new_block = self.searched_block.min(last_block) + 1;
        let with_overlap = first_new_block.saturating_sub(OVERLAP_BLOCKS);
        let first_block = with_overlap.max(last_block.saturating_sub(MAX_LATE_BLOCKS));
        Window { times: first_time..=head.timestamp, blocks: first_block..=last_block }
    }

    async fn firings(&mut self, trigger: &Trigger, window: &Window) -> Result<Vec<Firing>> {
        match trigger {
            Trigger::Cron { schedule, input } => {
                let schedule = Schedule::parse(schedule).map_err(anyhow::Error::msg)?;
                let ticks = window.times.clone().filter(|time| schedule.has(*time));
                let firing = |time: u64| Firing {
                    nonce: trigger.nonce(&time.to_be_bytes()),
                    time,
                    input: input.clone().into_bytes().into(),
                };
                Ok(ticks.map(firing).collect())
            }
            Trigger::Log { address, event } => self.log_firings(trigger, *address, *event, window).await,
            Trigger::Random(mean_blocks) => self.random_firings(trigger, *mean_blocks, window).await,
        }
    }

    async fn log_firings(
        &mut self,
        trigger: &Trigger,
        address: Address,
        event: B256,
        window: &Window,
    ) -> Result<Vec<Firing>> {
        let filter = Filter::new().address(address).event_signature(event);
        let blocks = &window.blocks;
        let logs = self.version.context.rpc.logs().read(&filter, *blocks.start(), *blocks.end()).await?;
        let mut logs_per_transaction: HashMap<B256, u32> = HashMap::new();
        let mut firings = Vec::new();
        for log in logs {
            let transaction = log.transaction_hash.context("a log without a block")?;
            let block = log.block_number.context("a log without a block")?;
            // A re-org may move a transaction to another block, but keeps the order of its logs. So the nonce has
            // the log's place in its transaction, and not that in its block.
            let earlier_logs = logs_per_transaction.entry(transaction).or_default();
            let nonce = trigger.nonce(&[transaction.as_slice(), &earlier_logs.to_be_bytes()].concat());
            *earlier_logs += 1;

            let time = match log.block_timestamp {
                Some(time) => time,
                None => self.time_of(block).await?,
            };
            let input = (address, log.topics().to_vec(), log.data().data.clone()).abi_encode_params();
            if input.len() <= MAX_CHAIN_BYTES {
                firings.push(Firing { nonce, time, input: input.into() });
            }
        }
        Ok(firings)
    }

    async fn random_firings(
        &mut self,
        trigger: &Trigger,
        mean_blocks: u64,
        window: &Window,
    ) -> Result<Vec<Firing>> {
        let mut firings = Vec::new();
        for block in window.blocks.clone() {
            let version = &self.version;
            let Some(block_hash) = version.context.feed.block_hash(block) else { continue };
            let Some(seed) = draw(version.function, block_hash, mean_blocks) else { continue };
            let input = if version.is_database() {
                // All nodes audit the database as it was at this block.
                let info =
                    version.context.book.functionOf(version.function).block(block.into()).call().await?;
                Query::Audit(seed).input(Call::count_of(info.log))
            } else {
                seed.to_vec()
            };
            let nonce = trigger.nonce(&block.to_be_bytes());
            firings.push(Firing { nonce, time: self.time_of(block).await?, input: input.into() });
        }
        Ok(firings)
    }

    /// A block's time in unix seconds.
    async fn time_of(&mut self, block: u64) -> Result<u64> {
        if let Some(time) = self.block_times.get(&block) {
            return Ok(*time);
        }
        let found = self.version.context.rpc.provider().get_block_by_number(block.into()).await?;
        let time = found.context("the RPC lacks a block")?.header.timestamp;
        self.block_times.insert(block, time);
        Ok(time)
    }

    async fn start_new(&mut self, firings: Vec<Firing>, state: &State) {
        for firing in firings {
            if !is_current(&state.record, firing.time) {
                continue;
            }
            // A re-org can give the same nonce another time, which makes it another call.
            let earlier_time = self.found.insert(firing.nonce, firing.time);
            if earlier_time == Some(firing.time) {
                continue;
            }
            if let Err(error) = self.admit_and_start(firing).await {
                metrics::counter!("iono_function_triggers_skipped_total").increment(1);
                tracing::debug!(version = %self.version.id, %error, "a trigger is skipped");
            }
        }
    }

    async fn admit_and_start(&self, firing: Firing) -> Result<()> {
        let Firing { nonce, time, input } = firing;
        let version = &self.version;
        let owner = version.state().info.owner;
        let account = Account { payer: owner, caller: Address::ZERO, kind: Kind::Trigger, epoch: 0 };
        let mut call = Call { version: version.id, account, time, nonce, input: keccak256(&input) };
        call.account.epoch = self.accounts.budgets.get(&call).await?.record.epoch;
        if time <= version.loaded_at {
            // It may have been delivered before a restart, or by another version.
            let is_open = version.context.book.isOpen(contract::to_call(&call)).call().await?;
            ensure!(is_open, "it was delivered");
        }
        let admission =
            self.accounts.admit_trigger(&call).await.map_err(|error| anyhow!(error.body.message))?;
        self.rounds.start(Job { call, input, origin: Origin::Trigger { _admission: admission } });
        Ok(())
    }
}
