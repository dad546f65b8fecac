//! Simulates the time from the close of bidding to the submission of batches. The operators' computations run here
//! and their real time counts; delays of blocks and messages come from a seeded random generator.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Instant;

use alloy::primitives::{Address, keccak256};
use anyhow::{Context, Result, ensure};
use iono_bls::SecretKey;
use iono_quorum::{
    Anchor, ClosedOrder, Domain, Member, OperatorSet, Results, SharePool, SignedShare, TURN_BLOCKS,
    aggregators,
};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::{BATCH_ORDERS, CLOSE_BLOCK, ERA};
use crate::stats::seconds;

/// Seconds between blocks.
pub(super) const BLOCK_SECONDS: f64 = 2.0;
/// Seconds until an operator receives a block.
const BLOCK_DELAY: Range<f64> = 0.05..0.5;
/// Seconds from one operator to another, up to the other side of the world.
const LATENCY: Range<f64> = 0.01..0.15;
/// One-way trips until a share arrives: TCP's SYN, its answer, and the request.
const TRIPS_PER_SHARE: f64 = 3.0;
/// Seconds that an aggregator waits for slow operators; the daemon's default.
const GRACE_PERIOD: f64 = 0.3;
/// Bytes of a request without its body, and of the answer.
const HTTP_OVERHEAD: usize = 160 + 130;

/// Faults to simulate.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Faults {
    /// Number of operators that sign nothing.
    pub(super) silent: usize,
    /// Number of aggregators that accept shares and submit nothing. They are the first in turn.
    pub(super) dead_aggregators: usize,
}

/// Result of a simulation.
#[derive(Debug, Clone, Copy)]
pub(super) struct Outcome {
    /// Seconds from the close of bidding until the batches are sent.
    pub(super) seconds: f64,
    /// Seconds of these that one operator computes: ranking, checking and aggregating.
    pub(super) computing_seconds: f64,
    /// Number of requests and answers between operators.
    pub(super) messages: usize,
    /// Size of all of them.
    pub(super) bytes: usize,
}

struct Arrival {
    at: f64,
    body: Vec<u8>,
}

/// Simulates the matching of all orders of one closing block.
pub(super) fn simulate(orders: &[ClosedOrder], secrets: &[SecretKey], faults: Faults) -> Result<Outcome> {
    let mut rng = StdRng::seed_from_u64(secrets.len() as u64);
    let domain = Domain { chain_id: 31_337, tasks: Address::repeat_byte(7) };
    let anchor = Anchor { close_hash: keccak256("closing block"), seed: keccak256("seed") };
    let set = operator_set(secrets);
    let turns = aggregators(&set, anchor.close_hash);
    ensure!(faults.dead_aggregators + faults.silent < turns.len(), "nobody is left");

    let start = Instant::now();
    let results = Results::compute(&domain, CLOSE_BLOCK, ERA, anchor, orders).context("no bids")?;
    let ranking = seconds(start);

    // Each operator is ready once it has received the block with the seed and has computed its results.
    let live = &turns[faults.dead_aggregators..turns.len() - faults.silent];
    let aggregator = live[0];
    let mut aggregator_times = (0.0, 0.0);
    let (mut messages, mut bytes, mut arrivals) = (0, 0, Vec::new());
    for operator in live {
        let secret = &secrets[*operator as usize - 1];
        let block_delay = rng.random_range(BLOCK_DELAY);
        let start = Instant::now();
        let share = results.sign(*operator, secret);
        let ready = BLOCK_SECONDS + block_delay + ranking + seconds(start);
        if *operator == aggregator {
            aggregator_times = (ready, seconds(start));
            continue;
        }
        let body = serde_json::to_vec(&share)?;
        // Each aggregator in turn gets the share, until one submits.
        messages += 2 * (1 + faults.dead_aggregators);
        bytes += (body.len() + HTTP_OVERHEAD) * (1 + faults.dead_aggregators);
        let turn = BLOCK_SECONDS
            + block_delay
            + (TURN_BLOCKS as usize * faults.dead_aggregators) as f64 * BLOCK_SECONDS;
        arrivals.push(Arrival { at: ready.max(turn) + TRIPS_PER_SHARE * rng.random_range(LATENCY), body });
    }
    arrivals.sort_by(|a, b| a.at.total_cmp(&b.at));

    let mut pool = SharePool::new(results.digest(), set, BTreeSet::new());
    pool.add_own(aggregator, results.sign(aggregator, &secrets[aggregator as usize - 1]).parse_signature()?);
    let (submitted, checking) = collect_shares(&mut pool, aggregator_times.0, &arrivals)?;

    let start = Instant::now();
    let batches = results.batches(&pool.quorum()?, |_| true, BATCH_ORDERS);
    let adding = seconds(start);
    ensure!(
        batches.iter().map(|batch| batch.matches.len()).sum::<usize>() == orders.len(),
        "orders are missing"
    );
    let computing_seconds = ranking + aggregator_times.1 + checking + adding;
    Ok(Outcome { seconds: submitted + adding, computing_seconds, messages, bytes })
}

/// Checks shares as they arrive, one after another, until the aggregator submits. Gives the time of that, and the
/// seconds that it computed.
fn collect_shares(pool: &mut SharePool, ready: f64, arrivals: &[Arrival]) -> Result<(f64, f64)> {
    let (mut clock, mut quorum_since, mut computing) = (ready, None, 0.0);
    for arrival in arrivals {
        clock = arrival.at.max(clock);
        if quorum_since.is_some_and(|since| clock > since + GRACE_PERIOD) {
            break;
        }
        let start = Instant::now();
        let share: SignedShare = serde_json::from_slice(&arrival.body)?;
        pool.add(share.operator, share.parse_signature()?);
        let is_quorum = pool.check_quorum();
        let spent = seconds(start);
        (clock, computing) = (clock + spent, computing + spent);
        if is_quorum {
            quorum_since.get_or_insert(clock);
        }
        if is_quorum && pool.is_complete() {
            return Ok((clock, computing));
        }
    }
    let since: f64 = quorum_since.context("no quorum")?;
    Ok((since + GRACE_PERIOD, computing))
}

/// A set of operators with equal weights.
fn operator_set(secrets: &[SecretKey]) -> OperatorSet {
    let members = (1..).zip(secrets).map(|(operator, secret)| Member {
        operator,
        point: 1,
        weight: 1,
        key: secret.public_key(),
    });
    OperatorSet { era: ERA, point: 1, members: members.collect() }
}

#[cfg(test)]
mod tests {
    use super::super::auctions;
    use super::*;
    use crate::quorum_market::secret;

    #[test]
    fn faults_take_time_and_more_orders_take_no_more_messages() {
        let secrets: Vec<SecretKey> = (1..=9).map(secret).collect();
        let (few, many) = (auctions::closed_orders(2), auctions::closed_orders(7));
        let plain = simulate(&few, &secrets, Faults::default()).unwrap();
        assert_eq!(plain.messages, 16);
        let more = simulate(&many, &secrets, Faults::default()).unwrap();
        assert_eq!((more.messages, more.bytes), (plain.messages, plain.bytes));

        // Silent operators cost the grace period, and a dead aggregator costs its turn of two blocks.
        let silent = simulate(&few, &secrets, Faults { silent: 2, ..Faults::default() }).unwrap();
        assert!(silent.seconds > BLOCK_SECONDS + GRACE_PERIOD && silent.messages == 12, "{silent:?}");
        let dead = simulate(&few, &secrets, Faults { dead_aggregators: 1, ..Faults::default() }).unwrap();
        assert!(dead.seconds > 3.0 * BLOCK_SECONDS && dead.messages == 28, "{dead:?}");
        assert!(simulate(&few, &secrets, Faults { silent: 3, ..Faults::default() }).is_err(), "no quorum");
    }
}
