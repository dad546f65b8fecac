//! What leases paid, how they ended, and which ones ran in a slot, from the logs of `LeaseBook` and `PaymentTokens`.

use std::collections::BTreeMap;
use std::ops::Range;

use alloy::primitives::U256;
use iono_bindings::ILeaseBook::ILeaseBookEvents as Event;
use iono_bindings::LeaseWords;
use iono_bindings::enums::close_reason;

/// Limit of an amount, far above all SPON, so that sums cannot overflow.
const MAX_AMOUNT: u128 = 1 << 96;
/// Id of SPON among the payment tokens.
const SPON_ID: u16 = 0;

/// What a provider's leases did since the last report.
#[derive(Debug, Clone, Default)]
pub(crate) struct Activity {
    pub(crate) fees: u128,
    pub(crate) completed: u32,
    pub(crate) failed: u32,
    pub(crate) running: Vec<Running>,
}

/// A lease's part of a slot.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Running {
    pub(crate) lease: u64,
    pub(crate) seconds: u32,
    pub(crate) price: u128,
    pub(crate) on_light_node: bool,
}

#[derive(Debug, Clone)]
struct Lease {
    words: LeaseWords,
    /// `None` until it is confirmed.
    start: Option<u64>,
    paused: Option<u64>,
    is_closed: bool,
}

/// All leases that can still pay something.
#[derive(Debug, Clone, Default)]
pub(crate) struct Leases {
    leases: BTreeMap<u64, Lease>,
    prices: Prices,
    activity: BTreeMap<u32, Activity>,
}

/// Prices of the payment tokens by id.
#[derive(Debug, Clone, Default)]
struct Prices(BTreeMap<u16, U256>);

impl Prices {
    /// Value of an amount in 1e-18 whole tokens.
    fn in_spon(&self, token: u16, amount: U256) -> u128 {
        let price = |token| self.0.get(&token).copied().unwrap_or_default();
        let value = amount.saturating_mul(price(token)).checked_div(price(SPON_ID));
        value.unwrap_or_default().saturating_to::<u128>().min(MAX_AMOUNT)
    }
}

impl Leases {
    pub(crate) fn set_price(&mut self, token: u16, price: U256) {
        self.prices.0.insert(token, price);
    }

    /// `None` for an event that changes nothing.
    pub(crate) fn apply(&mut self, event: Event) -> Option<()> {
        match event {
            Event::LeaseCreated(e) => self.open(e.lease, [e.word0, e.word1]),
            Event::LeaseReopened(e) => self.open(e.lease, [e.word0, e.word1]),
            Event::LeaseConfirmed(e) => {
                let (lease, start) = (self.get(e.lease)?, e.start.saturating_to());
                (lease.start, lease.words.settled_to, lease.words.end) =
                    (Some(start), start, e.end.saturating_to());
            }
            Event::LeaseExtended(e) => self.get(e.lease)?.words.end = e.end.saturating_to(),
            Event::LeaseUpdated(e) => self.get(e.lease)?.words.rate = e.rate.saturating_to(),
            Event::LeasePaused(e) => self.get(e.lease)?.paused = Some(e.since.saturating_to()),
            Event::LeaseResumed(e) => self.get(e.lease)?.paused = None,
            Event::LeaseSettled(e) => {
                let lease = self.get(e.lease)?;
                lease.words.settled_to = e.settledTo.saturating_to();
                let LeaseWords { provider, token, decimals, .. } = lease.words;
                let unit = U256::from(10_u64.pow(18_u32.saturating_sub(decimals.into())));
                self.activity.entry(provider).or_default().fees +=
                    self.prices.in_spon(token, e.fee.saturating_mul(unit));
            }
            Event::LeaseClosed(e) => {
                let lease = self.get(e.lease)?;
                (lease.words.end, lease.is_closed) = (e.end.saturating_to(), true);
                let has_run = lease.start.is_some();
                let activity = self.activity.entry(e.provider.saturating_to()).or_default();
                match e.reason {
                    close_reason::EXPIRED | close_reason::TENANT_CLOSED if has_run => activity.completed += 1,
                    close_reason::PROVIDER_CLOSED
                    | close_reason::NOT_CONFIRMED
                    | close_reason::PROVIDER_LOST => activity.failed += 1,
                    _ => {}
                }
            }
            _ => return None,
        }
        Some(())
    }

    /// Ends the slot of these unix seconds; returns the activity by provider.
    pub(crate) fn end_slot(&mut self, slot: &Range<u64>) -> BTreeMap<u32, Activity> {
        let mut activity = std::mem::take(&mut self.activity);
        self.leases.retain(|id, Lease { words, start, paused, is_closed }| {
            let Some(start) = *start else { return !*is_closed };
            let seconds = slot.end.min(paused.unwrap_or(words.end)).saturating_sub(slot.start.max(start));
            if seconds != 0 {
                let price = self.prices.in_spon(words.token, U256::from(words.rate) * U256::from(seconds));
                let running =
                    Running { lease: *id, seconds: seconds as u32, price, on_light_node: words.fizz != 0 };
                activity.entry(words.provider).or_default().running.push(running);
            }
            !*is_closed || words.settled_to.min(slot.end) < words.end
        });
        activity
    }

    fn open(&mut self, lease: U256, words: [U256; 2]) {
        let opened = Lease { words: LeaseWords::read(words), start: None, paused: None, is_closed: false };
        self.leases.insert(lease.saturating_to(), opened);
    }

    fn get(&mut self, lease: U256) -> Option<&mut Lease> {
        self.leases.get_mut(&lease.saturating_to())
    }
}
