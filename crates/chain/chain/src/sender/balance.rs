//! The health check `gas`: whether the account can pay for transactions.

use std::time::{Duration, Instant};

use alloy::primitives::{Address, U256};
use iono_telemetry::{Check, Health};

use crate::Rpc;

/// Least time and blocks between two reads of a balance that is high enough, unless a transaction was mined.
const INTERVAL: (Duration, u32) = (Duration::from_secs(30), 30);
const GWEI: u64 = 1_000_000_000;

pub(super) struct BalanceCheck {
    check: Check,
    rpc: Rpc,
    /// The check fails below this balance.
    low_gwei: u64,
    is_low: bool,
    checked_at: Option<Instant>,
}

impl BalanceCheck {
    pub(super) fn new(health: &Health, rpc: &Rpc, low_gwei: u64) -> Self {
        let check = health.check("gas");
        // Not red from the start: outages are reported by the `rpc` check.
        check.ok();
        Self { check, rpc: rpc.clone(), low_gwei, is_low: false, checked_at: None }
    }

    pub(super) fn is_due(&self) -> bool {
        let interval = if self.is_low { INTERVAL.0 } else { self.rpc.interval(INTERVAL) };
        self.checked_at.is_none_or(|at| at.elapsed() > interval)
    }

    /// Lets the check be due at once.
    pub(super) fn expire(&mut self) {
        self.checked_at = None;
    }

    /// Records a balance in wei that was just read.
    pub(super) fn record(&mut self, address: Address, balance: U256) {
        let gwei = u64::try_from(balance / U256::from(GWEI)).unwrap_or(u64::MAX);
        metrics::gauge!("iono_sender_balance_gwei").set(gwei as f64);
        self.is_low = gwei < self.low_gwei;
        if self.is_low {
            let low = self.low_gwei;
            self.check.fail(format!("{address} has {gwei} gwei left for gas, less than {low}: top it up"));
        } else {
            self.check.ok();
        }
        self.checked_at = Some(Instant::now());
    }

    /// A node refused a transaction because the account cannot pay for it.
    pub(super) fn refused(&self, address: Address) {
        self.check.fail(format!("{address} cannot pay for gas: top it up"));
    }
}
