//! Answers the rounds of a provider in the test's process, each time with one fault.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::B256;
use iono_challenge::{Terms, part_puzzle};
use iono_puzzle::{Pace, Round, Size, Solver};
use iono_puzzle_client::{RoundAnswer, Rounds};
use serde_json::Value;

/// What is wrong with a provider's rounds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Conduct {
    /// Its cores do too little.
    Slow,
    /// It claims more than its proofs show.
    MakesUp,
    /// Its parts hold less memory than the task.
    HoldsLess,
    /// Its claims are enough, but it loads its parts one after the other.
    WalksLate,
    /// It claims more than its proofs show, and withholds those of the first round.
    Withholds,
}

impl Conduct {
    /// Two cores allow two parts.
    pub(crate) fn millicores(self) -> u32 {
        if self == Self::WalksLate { 2_000 } else { 1_000 }
    }
}

pub(crate) struct RoundSolver {
    pub(crate) rounds: Rounds,
}

impl RoundSolver {
    pub(crate) fn start(conduct: Conduct, seed: B256, task: Size, terms: Terms) -> Arc<Self> {
        let part = Size { memory_mib: task.memory_mib - u32::from(conduct == Conduct::HoldsLess), ..task };
        let parts = vec![part; terms.max_parts as usize];
        let solver = Arc::new(Self { rounds: Rounds::default() });
        let served = solver.clone();
        tokio::spawn(async move {
            let solve = move || {
                Solver::solve(&part_puzzle(seed, 0, part), &std::env::temp_dir(), Duration::from_secs(600))
            };
            let solved = Arc::new(tokio::task::spawn_blocking(solve).await.unwrap().unwrap());
            loop {
                served.rounds.wait_for_askers().await;
                let Some(asked) = served.rounds.open(&parts).await else { continue };
                let round = Round {
                    nonces: asked.nonces(),
                    pace: Pace { work_ms: 20, ..terms.pace },
                    is_short_walk: false,
                };
                let solved = solved.clone();
                let answer = tokio::task::spawn_blocking(move || solved.answer_round(&round)).await.unwrap();
                let answer = || claimed(conduct, RoundAnswer::new(&vec![answer.clone(); parts.len()]));
                if conduct == Conduct::WalksLate {
                    tokio::time::sleep(Duration::from_millis(2_100)).await;
                }
                asked.walked(answer());
                asked.finish(answer());
            }
        });
        solver
    }
}

fn claimed(conduct: Conduct, answer: RoundAnswer) -> RoundAnswer {
    let mut claims: Vec<Value> = serde_json::from_str(&answer.claims).unwrap();
    let raised =
        if conduct == Conduct::Slow { &["steps", "blocks"][..] } else { &["tasks", "steps", "blocks"] };
    for claim in &mut claims {
        raised.iter().for_each(|work| claim["done"][work] = u32::MAX.into());
    }
    RoundAnswer { claims: serde_json::to_string(&claims).unwrap(), ..answer }
}
