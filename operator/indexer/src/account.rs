//! A payee's channel, and what it has earned there.

use alloy::primitives::U256;
use alloy::primitives::aliases::U96;
use iono_storage_api::FundView;
use iono_usage::Channel;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Account {
    /// `None` until it has a channel. A later channel has a higher one.
    pub(crate) salt: Option<U96>,
    /// In this channel, in 1e-18 whole tokens.
    pub(crate) earned: U256,
    /// The part of that for traffic.
    pub(crate) traffic: U256,
    /// The total of its highest voucher, in the token's smallest unit.
    pub(crate) signed: U256,
    /// The chain's time up to which `earned` has its rent.
    pub(crate) counted_at: Option<u64>,
}

impl Account {
    /// Moves to a new channel, with what the last one has not promised.
    pub(crate) fn follow(&mut self, channel: &Channel, view: &FundView) {
        if self.salt < Some(channel.key.salt) {
            self.earned = self.earned.saturating_sub(view.precise(self.signed)) + view.precise(channel.paid);
            (self.salt, self.traffic, self.signed) =
                (Some(channel.key.salt), view.precise(channel.traffic), channel.paid);
        }
    }

    /// The part of a holder's debt that it has not earned here yet.
    pub(crate) fn uncounted(&self, debt: U256, view: &FundView) -> U256 {
        debt.saturating_sub(self.earned.saturating_sub(view.precise(self.signed)))
    }

    pub(crate) fn is_paid(&self, view: &FundView) -> bool {
        self.signed >= view.units(self.earned)
    }
}
