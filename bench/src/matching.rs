//! The speed of scoring bids. Every implementation has to compute one Keccak hash for each bid, so the speed of these
//! hashes alone is the baseline. CPU time is measured, so that other load does not matter.

use std::hint::black_box;
use std::time::Duration;

use alloy::primitives::{B256, U256, keccak256};
use anyhow::Result;
use iono_matching::{Bid, ScoringTerms, Weights, select};
use iono_primitives::{Rate, Region};

use crate::figure::Figure;
use crate::stats::{median, run_alternating, thread_cpu_time};

/// Bids per run: more than fit into the first-level cache.
const BIDS: u32 = 100_000;
const RUNS: usize = 15;
/// All the rest of a score may take a quarter of the time that its hash takes.
const MIN_RATIO: f64 = 0.8;

/// Measures on the calling thread.
pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let terms = ScoringTerms { weights: Weights::STANDARD, max_rate: Rate(1 << 70), region: Region(0x0503) };
    let bids: Vec<Bid> = (1..=BIDS).map(|id| bid(id, (u128::from(id) << 50) % terms.max_rate.0)).collect();
    let seed = keccak256("seed");

    let score = async || {
        bids_per_second(|| {
            black_box(select(&terms, black_box(&bids), black_box(&seed)));
        })
    };
    let hash = async || bids_per_second(|| hash_tickets(black_box(&seed)));
    let (scored, hashed) = run_alternating(RUNS, score, hash).await?;

    // The machine's speed drifts, so each run is divided by the one beside it.
    let ratios: Vec<f64> = scored.iter().zip(&hashed).map(|(scored, hashed)| scored / hashed).collect();
    Ok(vec![
        Figure::new(
            "matching_ratio",
            "speed of scoring bids ÷ that of hashing alone",
            median(&ratios),
            "times",
        )
        .at_least(MIN_RATIO)
        .runs(&ratios),
        Figure::new("bids_scored_per_second_and_core", "  scored on one core", median(&scored), "bids/s")
            .runs(&scored),
        Figure::new("bids_hashed_per_second_and_core", "  hashed on one core", median(&hashed), "bids/s")
            .runs(&hashed),
    ])
}

/// Hashes as many bytes for each bid as `Score.sol` prescribes. It uses no code of `iono-matching`, so that this side
/// cannot become slower together with the other.
fn hash_tickets(seed: &B256) {
    let mut input = [0; 64];
    input[..32].copy_from_slice(seed.as_slice());
    for provider in 1..=BIDS {
        input[60..].copy_from_slice(&provider.to_be_bytes());
        black_box(keccak256(black_box(&input)));
    }
}

/// The speed of `work`, which handles all bids once.
fn bids_per_second(work: impl FnOnce()) -> Result<f64> {
    let start = thread_cpu_time()?;
    work();
    let spent = thread_cpu_time()?.saturating_sub(start).max(Duration::from_nanos(1));
    Ok((f64::from(BIDS) / spent.as_secs_f64()).round())
}

/// A bid with a pseudo-random profile.
pub(crate) fn bid(provider: u32, rate: u128) -> Bid {
    let noise = U256::from_be_bytes(B256::from(keccak256(provider.to_be_bytes())).0);
    let profile = noise >> 32 << 32 | U256::from(provider);
    Bid::pack(profile, 0, rate)
}
