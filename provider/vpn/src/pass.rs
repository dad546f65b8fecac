//! A pass: what it has used, and how much more it may.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::UNIX_EPOCH;

use alloy::primitives::{Address, B256, U256};
use governor::{DefaultDirectRateLimiter, Quota, RateLimiter};
use iono_metered::is_lasting;
use iono_usage::{Channel, SignedVoucher};
use iono_vault::DAY;
use iono_vpn::wire::{CREDIT_BYTES, Credential, State, Usage};
use iono_vpn::{Mode, Terms};
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, Semaphore};
use tokio_util::sync::CancellationToken;

use crate::config::ExitSettings;

/// Seconds' worth of new connections that may come at once.
pub(crate) const BURST_SECONDS: u32 = 10;
/// Open ones in the tunnels, and as many through Shadowsocks.
pub(crate) const MAX_CONNECTIONS: usize = 4_096;
/// Names that it resolves at once.
const LOOKUPS: usize = 8;

/// All that the exit stores of a pass, besides its bytes.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) terms: Terms,
    pub(crate) owner: Address,
    pub(crate) token: u16,
    /// The channel's.
    pub(crate) signer: Address,
    /// The channel's; zero while the chain does not show it.
    pub(crate) limit: U256,
    pub(crate) paid: U256,
    /// Unix seconds of the newest block that has shown the channel open, or of its closing.
    pub(crate) seen_at: u64,
    /// Unix seconds of a moment on the last day with traffic.
    pub(crate) active_at: u64,
    /// The user's highest.
    pub(crate) voucher: Option<SignedVoucher>,
    pub(crate) is_ended: bool,
    pub(crate) is_closed: bool,
    /// For Shadowsocks.
    pub(crate) port: Option<u16>,
    pub(crate) devices: Vec<Device>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Device {
    /// The user's choice.
    pub(crate) id: u32,
    /// The end of its addresses in a tunnel. No other device has it; 0 for Shadowsocks.
    pub(crate) number: u16,
    pub(crate) credential: Credential,
    /// Ends its connections to Shadowsocks.
    #[serde(skip)]
    pub(crate) removed: CancellationToken,
}

pub(crate) struct Pass {
    pub(crate) id: B256,
    /// No other pass ever has it.
    pub(crate) slot: u32,
    pub(crate) terms: Terms,
    pub(crate) new_connections: DefaultDirectRateLimiter,
    pub(crate) lookups: Arc<Semaphore>,
    /// Closes its port.
    pub(crate) ended: CancellationToken,
    pub(crate) is_listening: AtomicBool,
    /// Whether the store has an older record.
    pub(crate) is_changed: AtomicBool,
    pub(crate) saved_bytes: AtomicU64,
    used: AtomicU64,
    /// What the channel's limit buys.
    limit: AtomicU64,
    /// The count at which traffic stops.
    allowed: AtomicU64,
    allows_more: Notify,
    record: Mutex<Record>,
}

/// Unix seconds.
pub(crate) fn now() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_secs()
}

impl Record {
    /// Before its channel is read.
    pub(crate) fn new(terms: Terms, owner: Address, token: u16) -> Self {
        Self {
            terms,
            owner,
            token,
            signer: Address::ZERO,
            limit: U256::ZERO,
            paid: U256::ZERO,
            seen_at: now(),
            active_at: now(),
            voucher: None,
            is_ended: false,
            is_closed: false,
            port: None,
            devices: Vec::new(),
        }
    }

    /// Whether the channel is there, with the signer that the mode asks for. A re-org can change both.
    pub(crate) fn fits(&self, channel: &Channel) -> bool {
        !channel.signer.is_zero() && (self.terms.mode == Mode::Verified || channel.signer == self.terms.exit)
    }

    /// What the pass owes for these bytes, as far as it can be redeemed.
    pub(crate) fn owed(&self, used: u64) -> U256 {
        let owed = match self.terms.mode {
            Mode::Metered => self.terms.cost(used),
            Mode::Verified => self.signed(),
        };
        owed.min(self.limit).max(self.paid)
    }

    pub(crate) fn usage(&self, used: u64) -> Usage {
        let limit = self.terms.bytes_for(self.limit);
        let state = match self.stop() {
            Some(state) => state,
            None if used >= limit => State::LimitReached,
            None if used >= self.allowed() => State::Unsigned,
            None => State::Active,
        };
        let devices = self.devices.iter().map(|device| device.id).collect();
        Usage { state, used, limit, signed: self.terms.bytes_for(self.signed()), devices }
    }

    fn signed(&self) -> U256 {
        self.voucher.as_ref().map_or(U256::ZERO, |voucher| U256::from(voucher.total)).max(self.paid)
    }

    fn stop(&self) -> Option<State> {
        if self.is_ended {
            return Some(State::Ended);
        }
        // After three days a notice could have freed the money.
        (self.limit.is_zero() || now() > self.seen_at + DAY).then_some(State::NoChain)
    }

    fn allowed(&self) -> u64 {
        let limit = if self.stop().is_some() { 0 } else { self.terms.bytes_for(self.limit) };
        match self.terms.mode {
            Mode::Metered => limit,
            // Vouchers are rounded down, by less than a unit.
            Mode::Verified => {
                limit.min(self.terms.bytes_for(self.signed() + U256::ONE).saturating_add(CREDIT_BYTES))
            }
        }
    }
}

impl Pass {
    pub(crate) fn new(id: B256, slot: u32, record: Record, used: u64, settings: &ExitSettings) -> Self {
        let rate = settings.connections_per_second;
        let burst = rate.saturating_mul(BURST_SECONDS.try_into().expect("not zero"));
        Self {
            id,
            slot,
            terms: record.terms.clone(),
            new_connections: RateLimiter::direct(Quota::per_second(rate).allow_burst(burst)),
            lookups: Arc::new(Semaphore::new(LOOKUPS)),
            ended: CancellationToken::new(),
            is_listening: AtomicBool::new(false),
            is_changed: AtomicBool::new(false),
            saved_bytes: AtomicU64::new(used),
            used: AtomicU64::new(used),
            limit: AtomicU64::new(record.terms.bytes_for(record.limit)),
            allowed: AtomicU64::new(record.allowed()),
            allows_more: Notify::new(),
            record: Mutex::new(record),
        }
    }

    /// For reading; changes go through [`Pass::change`].
    pub(crate) fn record(&self) -> MutexGuard<'_, Record> {
        self.record.lock()
    }

    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut Record) -> T) -> T {
        let result = change(&mut self.record.lock());
        self.is_changed.store(true, Relaxed);
        self.update_allowance();
        result
    }

    /// Also for the passing of time.
    pub(crate) fn update_allowance(&self) {
        let record = self.record.lock();
        // The store may be behind a voucher that was redeemed.
        self.used.fetch_max(self.terms.bytes_for(record.paid), Relaxed);
        self.limit.store(self.terms.bytes_for(record.limit), Relaxed);
        if self.allowed.swap(record.allowed(), Relaxed) < record.allowed() {
            self.allows_more.notify_waiters();
        }
    }

    /// Takes the channel as it is in a block of this time, or in a later one.
    pub(crate) fn observe(&self, channel: &Channel, time: u64) {
        let fits = self.change(|record| {
            if !record.fits(channel) {
                record.limit = U256::ZERO;
                return false;
            } else if record.signer != channel.signer {
                (record.signer, record.voucher) = (channel.signer, None);
            }
            if !(record.is_closed && channel.closed) {
                record.seen_at = time.min(now());
            }
            (record.limit, record.paid, record.is_closed) = (channel.limit, channel.paid, channel.closed);
            true
        });
        if fits && !is_lasting(channel) {
            self.end();
        }
    }

    pub(crate) fn end(&self) {
        self.change(|record| {
            (record.is_ended, record.port) = (true, None);
            record.devices.drain(..).for_each(|device| device.removed.cancel());
        });
        self.ended.cancel();
    }

    pub(crate) fn used(&self) -> u64 {
        self.used.load(Relaxed)
    }

    /// What passes beyond the limit is not owed after a top-up either.
    pub(crate) fn add(&self, bytes: u64) {
        let limit = self.limit.load(Relaxed);
        // It fails if the limit was reached before.
        let _ = self.used.fetch_update(Relaxed, Relaxed, |used| {
            (used < limit).then(|| used.saturating_add(bytes).min(limit))
        });
    }

    pub(crate) fn remaining(&self) -> u64 {
        self.allowed.load(Relaxed).saturating_sub(self.used())
    }

    pub(crate) async fn until_allowed(&self) {
        while self.remaining() == 0 {
            let raised = self.allows_more.notified();
            if self.remaining() == 0 {
                raised.await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::aliases::U96;
    use iono_vault::PublicKey;

    use super::*;

    const MEGABYTE: u64 = 1_000_000;

    /// A unit buys a megabyte, and the limit is 100.
    fn pass(mode: Mode) -> Pass {
        let terms = Terms { exit: Address::ZERO, key: PublicKey(B256::ZERO), price: U256::from(1_000), mode };
        let mut record = Record::new(terms, Address::ZERO, 1);
        (record.limit, record.seen_at) = (U256::from(100), now());
        Pass::new(B256::ZERO, 1, record, 0, &ExitSettings::default())
    }

    fn state(pass: &Pass) -> State {
        pass.record().usage(pass.used()).state
    }

    #[test]
    fn bytes_beyond_the_limit_are_never_owed() {
        let pass = pass(Mode::Metered);
        pass.add(103 * MEGABYTE);
        assert_eq!((state(&pass), pass.remaining()), (State::LimitReached, 0));
        pass.change(|record| record.limit = U256::from(200));
        assert_eq!((state(&pass), pass.record().owed(pass.used())), (State::Active, U256::from(100)));
    }

    #[test]
    fn a_pass_goes_on_for_a_day_without_the_chain() {
        let pass = pass(Mode::Metered);
        for (age, expected, remaining) in
            [(DAY - 60, State::Active, 100 * MEGABYTE), (DAY + 60, State::NoChain, 0)]
        {
            pass.change(|record| record.seen_at = now() - age);
            assert_eq!((state(&pass), pass.remaining()), (expected, remaining));
        }
    }

    #[test]
    fn a_verified_pass_owes_what_is_signed_and_stops_at_its_credit() {
        let pass = pass(Mode::Verified);
        pass.add(CREDIT_BYTES + MEGABYTE);
        assert_eq!((state(&pass), pass.record().owed(pass.used())), (State::Unsigned, U256::ZERO));
        let (key, total) = (pass.terms.channel(pass.id), U96::from(4));
        pass.change(|record| {
            record.voucher = Some(SignedVoucher { key, total, traffic: total, signature: [].into() })
        });
        assert_eq!((pass.remaining(), pass.record().owed(pass.used())), (4 * MEGABYTE, U256::from(4)));
    }
}
