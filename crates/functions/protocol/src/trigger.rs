//! Calls that no caller makes: by a schedule, by a log, or at random blocks (SS-3, SS-4).

use std::str::FromStr as _;

use alloy::primitives::{Address, B256, U256, keccak256};
use chrono::DateTime;
use croner::Cron;
use serde::{Deserialize, Serialize};

const MAX_SCHEDULE_BYTES: usize = 256;

/// When a function calls itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "snake_case")]
pub enum Trigger {
    /// At the times of a cron expression in UTC. The input is the text.
    Cron {
        /// The cron expression: five fields, or six with seconds first.
        schedule: String,
        /// The input of each call.
        input: String,
    },
    /// For each confirmed log. The input is `abi.encode(address, topics, data)`.
    Log {
        /// The contract whose logs fire the trigger.
        address: Address,
        /// The hash of the event's signature, which is a log's first topic.
        event: B256,
    },
    /// At one block in so many. The input is a seed of 32 bytes.
    Random(u64),
}

impl Trigger {
    /// The nonce of a call, which is the same in every version with this trigger. `cause` names the tick, log or block.
    #[must_use]
    pub fn nonce(&self, cause: &[u8]) -> B256 {
        let trigger = keccak256(serde_json::to_vec(self).expect("plain data always becomes JSON"));
        keccak256([trigger.as_slice(), cause].concat())
    }
}

/// The seed of a random trigger at a block, if it is drawn.
#[must_use]
pub fn draw(function: B256, block_hash: B256, blocks: u64) -> Option<B256> {
    let seed = keccak256([function, block_hash].concat());
    U256::from_be_bytes(seed.0).checked_rem(U256::from(blocks))?.is_zero().then_some(seed)
}

/// A parsed cron expression.
pub struct Schedule(Cron);

impl Schedule {
    /// Parses a cron expression. The error says what is wrong.
    pub fn parse(text: &str) -> Result<Self, String> {
        if !text.is_ascii() || text.len() > MAX_SCHEDULE_BYTES {
            return Err(format!("a cron expression has at most {MAX_SCHEDULE_BYTES} characters, all ASCII"));
        }
        Cron::from_str(text).map(Self).map_err(|error| format!("`{text}` is no cron expression: {error}"))
    }

    /// Whether the schedule fires at this unix second.
    #[must_use]
    pub fn has(&self, time: u64) -> bool {
        let time = i64::try_from(time).ok().and_then(|time| DateTime::from_timestamp(time, 0));
        time.is_some_and(|time| self.0.is_time_matching(&time).unwrap_or(false))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn five_fields_tick_once_in_their_minute() {
        let ticks = |text| {
            let schedule = Schedule::parse(text).unwrap();
            (0..600).filter(|time| schedule.has(*time)).collect::<Vec<_>>()
        };
        assert_eq!(ticks("*/5 * * * *"), [0, 300]);
        assert_eq!(ticks("*/20 1 * * * *"), [60, 80, 100]);
        assert!(Schedule::parse("every day").err().unwrap().contains("no cron expression"));
    }

    /// SS-3.
    #[test]
    fn audits_have_their_mean_frequency() {
        let hashes = (0..20_000_u32).map(|block| keccak256(block.to_be_bytes()));
        let drawn = hashes.filter_map(|hash| draw(B256::ZERO, hash, 100)).count();
        assert!((160..240).contains(&drawn), "{drawn}");
    }
}
