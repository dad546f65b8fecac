//! The rent that was settled and the stake that was slashed, by day.
//!
//! The daemon follows both events anyway. It adds them to one document when they are final, before it deletes their
//! logs. A reader adds the logs that are still stored, so nothing has to be taken back after a re-org, and nothing is
//! searched on the chain.

use std::collections::BTreeMap;

use alloy::primitives::U256;
use alloy::providers::Provider as _;
use alloy::sol_types::SolEvent as _;
use anyhow::Result;
use iono_bindings::ILeaseBook::LeaseSettled;
use iono_bindings::IStakingManager::StakeSlashed;
use iono_bindings::LeaseWords;
use iono_database::{Change, LogQuery, SharedStore, StoredLog};
use iono_primitives::{LeaseId, ProviderId};
use iono_time::unix_now;
use serde::{Deserialize, Serialize};

use super::day::{Day, spread};
use super::unsettled;
use crate::market::lease::Lease;
use crate::market::reader::ChainReader;

const NAMESPACE: &str = "treasury";
const KEY: &str = "earnings";

/// The leases that a host still knows, by their number.
pub type KnownLeases = BTreeMap<LeaseId, Lease>;

/// The sums of the rent and the penalties in a range of blocks.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Records {
    /// The first block that the records cover. It is unknown until they have seen a log.
    first_block: Option<u64>,
    /// The first block that the records do not cover yet.
    next_block: u64,
    /// The rent after fees, by day and then by token, in its smallest unit.
    pub(super) rent: BTreeMap<Day, BTreeMap<u16, U256>>,
    /// The slashed stake by day, in wei of SPON.
    pub(super) slashed: BTreeMap<Day, U256>,
    /// The settlements of each lease.
    leases: BTreeMap<LeaseId, Settled>,
}

/// The recorded settlements of one lease.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
struct Settled {
    /// The time up to which the settlements have paid, in unix seconds.
    until: u64,
    /// The sum of the settlements after fees, in the token's smallest unit.
    net: U256,
}

/// Where records come from.
#[derive(Clone, Copy)]
pub struct Sources<'a> {
    /// The provider's store.
    pub store: &'a SharedStore,
    /// Tells the time of a slash and the token of a forgotten lease, which logs lack.
    pub reader: &'a ChainReader,
    /// The provider.
    pub provider: ProviderId,
    /// The provider's leases.
    pub leases: &'a KnownLeases,
}

impl Records {
    /// The records up to the last block that the daemon has followed.
    ///
    /// # Errors
    /// When the store or the chain cannot be read.
    pub async fn read(sources: Sources<'_>) -> Result<Self> {
        let followed = sources.store.cursor().await?.map_or(0, |block| block.number);
        Self::read_before(sources, followed + 1).await
    }

    /// Stores the records of the blocks before `end`, whose logs may be deleted afterwards.
    pub(super) async fn store_before(sources: Sources<'_>, end: u64) -> Result<()> {
        let mut records = Self::read_before(sources, end).await?;
        records.leases.retain(|lease, _| sources.leases.contains_key(lease));
        Ok(sources.store.change(&[Change::put(NAMESPACE, KEY, &records)?]).await?)
    }

    async fn read_before(sources: Sources<'_>, end: u64) -> Result<Self> {
        let Sources { store, reader, .. } = sources;
        let book = reader.address_book();
        // The logs come first: the daemon may move some into the document meanwhile, and those are then skipped.
        let mut logs = Vec::new();
        for contract in [book.lease_book, book.staking_manager] {
            logs.extend(store.logs(&LogQuery { blocks: 0..=end, address: Some(contract) }).await?);
        }
        let stored = store.document(NAMESPACE, KEY).await?;
        let mut records: Self = stored.map(|document| document.parse()).transpose()?.unwrap_or_default();
        logs.retain(|log| (records.next_block..end).contains(&log.block));
        records.first_block = records.first_block.or(logs.iter().map(|log| log.block).min());
        for log in &logs {
            records.add_log(sources, log).await?;
        }
        records.next_block = records.next_block.max(end);
        Ok(records)
    }

    async fn add_log(&mut self, sources: Sources<'_>, stored: &StoredLog) -> Result<()> {
        let me = U256::from(sources.provider.0);
        if let Ok(event) = LeaseSettled::decode_log(&stored.log)
            && event.provider == me
        {
            let id = LeaseId(event.lease.saturating_to());
            let lease = sources.leases.get(&id);
            let words = match lease.and_then(|lease| lease.facts.as_ref()) {
                Some(facts) => facts.words,
                None => sources.reader.lease_words(id).await?,
            };
            let is_covered = lease.is_some_and(|lease| self.covers(lease));
            self.add_settlement(id, &words, is_covered, event.settledTo.saturating_to(), event.net);
        } else if let Ok(event) = StakeSlashed::decode_log(&stored.log)
            && event.provider == me
        {
            let block = sources.reader.provider().get_block_by_number(stored.block.into()).await?;
            let time = block.map_or_else(unix_now, |block| block.header.timestamp);
            *self.slashed.entry(Day::of(time)).or_default() += event.tokens;
        }
        Ok(())
    }

    /// Records a settlement that pays `net` for the time up to `until`. The amount is spread over the days since the
    /// previous settlement. `is_covered` says that the records have all settlements of the lease, so that the first one
    /// counts from the lease's start. Otherwise the first one counts wholly for the day of `until`.
    pub(super) fn add_settlement(
        &mut self,
        lease: LeaseId,
        words: &LeaseWords,
        is_covered: bool,
        until: u64,
        net: U256,
    ) {
        let first = if is_covered { words.end.saturating_sub(words.duration.into()) } else { until };
        let settled = self.leases.entry(lease).or_insert(Settled { until: first, net: U256::ZERO });
        let since = std::mem::replace(&mut settled.until, until);
        settled.net += net;
        self.add_rent(words.token, net, since, until);
    }

    /// Adds what a lease has earned since its last settlement, up to the unix time `now`.
    pub(super) fn add_unsettled(&mut self, lease: &Lease, now: u64) {
        let Some(words) = self.words_after_settlements(lease) else { return };
        let billed_to = if words.stopped_at == 0 { words.end } else { words.stopped_at };
        self.add_rent(words.token, unsettled(&words, now), words.settled_to, billed_to.min(now));
    }

    fn add_rent(&mut self, token: u16, net: U256, since: u64, until: u64) {
        if net.is_zero() {
            return;
        }
        for (day, share) in spread(net, since..until) {
            *self.rent.entry(day).or_default().entry(token).or_default() += share;
        }
    }

    /// All that a lease has earned after fees up to the unix time `now`, in its token's smallest unit.
    #[must_use]
    pub fn earned_by(&self, lease: &Lease, now: u64) -> U256 {
        let Some((facts, words)) = lease.facts.as_ref().zip(self.words_after_settlements(lease)) else {
            return U256::ZERO;
        };
        if !self.covers(lease) {
            // The records lack some settlements, and the lease's earlier rates are unknown. So its whole time is
            // estimated at the present rate.
            return unsettled(&LeaseWords { settled_to: facts.start().as_secs(), ..words }, now);
        }
        let settled = self.leases.get(&lease.id).copied().unwrap_or_default();
        settled.net + unsettled(&words, now)
    }

    /// Whether the records have all settlements of a lease.
    fn covers(&self, lease: &Lease) -> bool {
        self.first_block.is_some_and(|first| first <= lease.created)
    }

    /// A lease's words, including the recorded settlements. A lease is read again only after its settlement was
    /// followed, and that time must not count twice meanwhile.
    fn words_after_settlements(&self, lease: &Lease) -> Option<LeaseWords> {
        let words = lease.facts.as_ref()?.words;
        let recorded = self.leases.get(&lease.id).map_or(0, |settled| settled.until);
        Some(LeaseWords { settled_to: words.settled_to.max(recorded), ..words })
    }
}
