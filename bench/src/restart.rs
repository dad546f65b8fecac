//! Time in which a Slark node has its state again after a restart, with 30 and with 300 eras in its store. It opens the
//! store, loads a snapshot that is two slots old and applies the later logs, with the daemons' own code.

use std::time::Instant;

use alloy::primitives::{B256, U256};
use anyhow::{Context as _, Result, ensure};
use iono_bindings::{EraSummary, IChallengeManager, IEraManager};
use iono_challenge::{Network, OperatorVotes, Outcome, ProviderResult, SLOTS_PER_ERA};
use iono_database::{Batch, StoredLog};
use iono_primitives::ProviderId;
use iono_rewards::Ledger;
use iono_slots::Snapshots;

use crate::figure::Figure;
use crate::slark_market::{FIRST_SLOT, Market};
use crate::stats::{median, run_alternating, seconds};

const PROVIDERS: u32 = 240;
const OPERATORS: u32 = 20;
const BLOCKS_PER_SLOT: u64 = 1_800;
const RUNS: usize = 15;

type State = (Network, Ledger);

/// A store with some eras.
struct History {
    market: Market,
    url: String,
    /// The block after the last one.
    end: u64,
}

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let dir = tempfile::tempdir()?;
    let url = |name: &str| format!("sqlite:{}", dir.path().join(name).display());
    let (short, long) = (History::write(url("30"), 30).await?, History::write(url("300"), 300).await?);
    let (short_replay, long_replay) = (short.take_snapshot().await?, long.take_snapshot().await?);
    let (after_300, after_30) =
        run_alternating(RUNS, async || long.time_restart().await, async || short.time_restart().await)
            .await?;
    let ratio = median(&after_300) / median(&after_30);
    Ok(vec![
        Figure::new("restart_ratio", "a restart after 300 eras / after 30", ratio, "times").at_most(2.0),
        Figure::new("restart_300_seconds", "  after 300 eras", median(&after_300), "s").runs(&after_300),
        Figure::new("restart_30_seconds", "  after 30 eras", median(&after_30), "s").runs(&after_30),
        Figure::new("replay_300_seconds", "without a snapshot, after 300 eras", long_replay, "s"),
        Figure::new("replay_30_seconds", "  after 30 eras", short_replay, "s"),
    ])
}

impl History {
    async fn write(url: String, eras: u64) -> Result<Self> {
        let (mut market, store) =
            (Market::new(OPERATORS, PROVIDERS).await?, iono_database::connect(&url, "slark").await?);
        let mut block = market.book.start_block;
        for slot in FIRST_SLOT..FIRST_SLOT + eras * SLOTS_PER_ERA {
            emit_slot(&mut market, slot)?;
            let stored = |(index, log)| StoredLog { block, index, transaction: B256::ZERO, log };
            let logs: Vec<StoredLog> = (0..).zip(market.logs.drain(..)).map(stored).collect();
            store.apply(&Batch { from: block, logs: &logs, ..Batch::default() }).await?;
            block += BLOCKS_PER_SLOT;
        }
        Ok(Self { market, url, end: block })
    }

    /// Stores the snapshot, and checks that it leads to the same state as the logs. Returns the seconds without it.
    async fn take_snapshot(&self) -> Result<f64> {
        let (start, block) = (Instant::now(), self.end - 2 * BLOCKS_PER_SLOT);
        let (snapshots, mut state) = self.state_before(block).await?;
        let replay = seconds(start);
        snapshots.save(state.clone(), block).await;
        self.replay(&snapshots, &mut state, block, self.end).await?;
        let restarted = self.state_before(self.end).await?.1;
        ensure!(format!("{restarted:?}") == format!("{state:?}"), "the snapshot leads to another state");
        Ok(replay)
    }

    async fn time_restart(&self) -> Result<f64> {
        let start = Instant::now();
        self.state_before(self.end).await?;
        Ok(seconds(start))
    }

    async fn state_before(&self, block: u64) -> Result<(Snapshots, State)> {
        let snapshots = Snapshots::new(iono_database::connect(&self.url, "slark").await?, &self.market.book);
        let (mut state, next) = snapshots.load(block).await?;
        self.replay(&snapshots, &mut state, next, block).await?;
        Ok((snapshots, state))
    }

    async fn replay(
        &self,
        snapshots: &Snapshots,
        (network, ledger): &mut State,
        next: u64,
        block: u64,
    ) -> Result<()> {
        let Market { book, slots, .. } = &self.market;
        let apply = |logs: &[StoredLog], _| {
            for StoredLog { block, log, .. } in logs {
                network.apply(book, slots, log, *block);
                ledger.apply(book, slots, network, log)?;
            }
            Ok(())
        };
        snapshots.replay(next, block, apply).await
    }
}

/// A slot in which a 24th of the providers gets or loses a lease, and passes. The last one of an era closes that.
fn emit_slot(market: &mut Market, slot: u64) -> Result<()> {
    let (era, position) = (market.slots.era(slot), market.slots.position(slot));
    let mut results = Vec::new();
    for provider in (1..=PROVIDERS).filter(|provider| u64::from(*provider) % SLOTS_PER_ERA == position) {
        market.set_free_units(provider, 8 - era % 2);
        let (provider, outcome) = (ProviderId(provider), Outcome::Verified);
        let (seats, asked, response_ms, download, upload) = (5, [50; 4], 40, 900, 800);
        let result = ProviderResult {
            provider,
            outcome,
            missing: 0,
            seats,
            agreeing: seats,
            asked,
            response_ms,
            download,
            upload,
        };
        results.extend(result.pack());
    }
    let votes =
        (1..=OPERATORS).flat_map(|operator| OperatorVotes { operator, seats: 60, agreeing: 60 }.pack());
    let report = IChallengeManager::SlotReported {
        slot: U256::from(slot),
        setEra: U256::from(era),
        seed: U256::from(slot).into(),
        signed: U256::from(10 * OPERATORS),
        results: results.into(),
        votes: votes.collect(),
    };
    market.emit(market.domain.manager, &report);
    if position + 1 == SLOTS_PER_ERA {
        let summary = EraSummary { era, lastSlot: slot, ..EraSummary::default() };
        let closed = IEraManager::EraClosed { era: U256::from(era), summary, ..Default::default() };
        market.emit(market.book.era_manager.context("no EraManager")?, &closed);
    }
    Ok(())
}
