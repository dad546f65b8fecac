//! What the exit stores of a pass, and what follows from it: how much the pass may use, and what it owes. No I/O.
//!
//! Amounts are in the smallest unit of the pass's token.
//!
//! A *pass* is money that one user has reserved for its traffic, in a channel of `UsageBook`. The channel pays by
//! signed *vouchers*. For a *metered* pass the exit signs them, by its own count. For a *verified* pass the user signs
//! them, and the exit passes at most 16 MiB beyond the last one.

#[cfg(test)]
pub(crate) mod tests;

use std::time::Duration;

use alloy::primitives::{Address, U256};
use iono_primitives::TokenId;
use iono_time::{Timestamp, days};
use iono_usage::{Channel, SignedVoucher};
use iono_vpn_protocol::wire::{CREDIT_BYTES, Credential, State, Usage};
use iono_vpn_protocol::{Mode, Terms};
use serde::{Deserialize, Serialize};
use tokio_util::sync::CancellationToken;

/// How long a pass is served after the exit has last seen its channel. The user can give notice on the channel, and
/// take the money back three days later. If the exit has missed that notice, this limit leaves it two days to redeem.
const SERVED_WITHOUT_CHAIN: Duration = days(1);
/// How long the exit goes on reading a channel that is closed or missing, since a re-org may bring it back.
const WATCHED_FOR: Duration = days(3);

/// All that the exit stores of a pass, besides its bytes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) terms: Terms,
    /// The owner of the pass's fund.
    pub(crate) owner: Address,
    pub(crate) token: TokenId,
    /// Who signs the channel's vouchers.
    pub(crate) signer: Address,
    /// The most that the channel pays. It is zero while the chain does not show the channel.
    pub(crate) limit: U256,
    /// What the exit has redeemed from the channel.
    pub(crate) paid: U256,
    /// The time of the newest block that has shown the channel open, or of the first that has shown it closed.
    pub(crate) seen_at: Timestamp,
    /// A moment on the last day with traffic.
    pub(crate) active_at: Timestamp,
    /// The highest voucher that the user of a verified pass has sent.
    pub(crate) voucher: Option<SignedVoucher>,
    /// Whether the exit has stopped serving the pass for good.
    pub(crate) is_ended: bool,
    /// Whether the channel is closed on the chain.
    pub(crate) is_closed: bool,
    /// The pass's port for Shadowsocks.
    pub(crate) port: Option<u16>,
    pub(crate) devices: Vec<Device>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Device {
    /// The device's id, which the user chooses and which is unique within the pass.
    pub(crate) id: u32,
    /// The end of the device's addresses in a tunnel, which no other device has, or [`Device::NO_NUMBER`].
    pub(crate) number: u16,
    pub(crate) credential: Credential,
    /// Cancelling it ends the device's connections through Shadowsocks.
    #[serde(skip)]
    pub(crate) removed: CancellationToken,
}

impl Device {
    /// The number of all devices of Shadowsocks, which have no address in a tunnel.
    pub(crate) const NO_NUMBER: u16 = 0;
}

impl Record {
    /// The record of a pass whose channel has not been observed yet.
    pub(crate) fn new(terms: Terms, owner: Address, token: TokenId, now: Timestamp) -> Self {
        Self {
            terms,
            owner,
            token,
            signer: Address::ZERO,
            limit: U256::ZERO,
            paid: U256::ZERO,
            seen_at: now,
            active_at: now,
            voucher: None,
            is_ended: false,
            is_closed: false,
            port: None,
            devices: Vec::new(),
        }
    }

    /// Whether the channel exists, with the signer that the mode asks for. A re-org can change both.
    pub(crate) fn fits(&self, channel: &Channel) -> bool {
        let exists = !channel.signer.is_zero();
        match self.terms.mode {
            Mode::Metered => exists && channel.signer == self.terms.exit,
            Mode::Verified => exists,
        }
    }

    /// Takes over the channel's state as it was at the time `seen_at`. Returns whether the channel fits the pass.
    pub(crate) fn observe(&mut self, channel: &Channel, seen_at: Timestamp) -> bool {
        if !self.fits(channel) {
            self.limit = U256::ZERO;
            return false;
        }
        if self.signer != channel.signer {
            // The contract would refuse a voucher of the former signer.
            self.signer = channel.signer;
            self.voucher = None;
        }
        let stays_closed = self.is_closed && channel.closed;
        if !stays_closed {
            self.seen_at = seen_at;
        }
        self.limit = channel.limit;
        self.paid = channel.paid;
        self.is_closed = channel.closed;
        true
    }

    /// Keeps a valid voucher unless the record has one that is at least as high.
    pub(crate) fn keep_if_highest(&mut self, voucher: SignedVoucher) {
        if self.voucher.as_ref().is_none_or(|highest| highest.total < voucher.total) {
            self.voucher = Some(voucher);
        }
    }

    /// Removes a device if the pass has it, and ends its connections.
    pub(crate) fn remove_device(&mut self, id: u32) {
        for device in self.devices.extract_if(.., |device| device.id == id) {
            device.removed.cancel();
        }
    }

    /// What the pass owes in total, as far as the exit can redeem it.
    pub(crate) fn owed(&self, used_bytes: u64) -> U256 {
        let owed = match self.terms.mode {
            Mode::Metered => self.terms.cost(used_bytes),
            Mode::Verified => self.signed(),
        };
        owed.min(self.limit).max(self.paid)
    }

    /// The bytes that the channel's limit buys.
    pub(crate) fn limit_bytes(&self) -> u64 {
        self.terms.bytes_for(self.limit)
    }

    /// The count of bytes at which the pass's traffic stops.
    pub(crate) fn allowed_bytes(&self, now: Timestamp) -> u64 {
        if self.reason_to_stop(now).is_some() {
            return 0;
        }
        match self.terms.mode {
            Mode::Metered => self.limit_bytes(),
            Mode::Verified => {
                // A voucher is rounded down, by less than one unit.
                let signed_bytes = self.terms.bytes_for(self.signed() + U256::ONE);
                signed_bytes.saturating_add(CREDIT_BYTES).min(self.limit_bytes())
            }
        }
    }

    /// The pass as its user sees it.
    pub(crate) fn usage(&self, used_bytes: u64, now: Timestamp) -> Usage {
        Usage {
            state: self.state(used_bytes, now),
            used: used_bytes,
            limit: self.limit_bytes(),
            signed: self.terms.bytes_for(self.signed()),
            devices: self.devices.iter().map(|device| device.id).collect(),
        }
    }

    /// Whether the pass has had no traffic for `idle_time`, after which the exit ends it.
    pub(crate) fn is_idle(&self, idle_time: Duration, now: Timestamp) -> bool {
        // The last traffic may have been up to a day after `active_at`.
        let idle_since = self.active_at + days(1);
        idle_since + idle_time < now
    }

    /// Whether the channel has been closed or missing for so long that the exit stops watching it.
    pub(crate) fn can_be_retired(&self, now: Timestamp) -> bool {
        let pays_no_more = self.is_closed || self.limit.is_zero();
        pays_no_more && now > self.seen_at + WATCHED_FOR
    }

    fn state(&self, used_bytes: u64, now: Timestamp) -> State {
        if let Some(reason) = self.reason_to_stop(now) {
            reason
        } else if used_bytes >= self.limit_bytes() {
            State::LimitReached
        } else if used_bytes >= self.allowed_bytes(now) {
            State::Unsigned
        } else {
            State::Active
        }
    }

    /// Why no traffic may flow, however little the pass has used.
    fn reason_to_stop(&self, now: Timestamp) -> Option<State> {
        if self.is_ended {
            Some(State::Ended)
        } else if self.limit.is_zero() || now > self.seen_at + SERVED_WITHOUT_CHAIN {
            Some(State::NoChain)
        } else {
            None
        }
    }

    /// The total that the user is known to have signed.
    fn signed(&self) -> U256 {
        let in_voucher = self.voucher.as_ref().map_or(U256::ZERO, |voucher| U256::from(voucher.total));
        in_voucher.max(self.paid)
    }
}
