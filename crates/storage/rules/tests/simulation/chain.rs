//! One fund in `UsageBook`. A call that the contract would revert fails the history.

use std::time::Duration;

use alloy_primitives::{Address, U256};
use iono_records::{Channel, ChannelKey, Fund, FundState, SignedVoucher, TokenRate, TokenUnits};
use iono_time::{Timestamp, days};

use crate::time::day_number;

pub(crate) const START: Timestamp = Timestamp::from_secs(days(20_000).as_secs());
/// A dollar, in the units of prices.
pub(crate) const DOLLAR: u64 = 100_000_000;
/// The contract's `USAGE_NOTICE`.
pub(crate) const NOTICE_PERIOD: Duration = days(3);

pub(crate) struct Chain {
    pub(crate) view: FundState,
    pinged_at: Timestamp,
    /// The time of a request for rent that no payment has answered.
    rent_requested_at: Option<Timestamp>,
}

impl Chain {
    pub(crate) fn new() -> Self {
        let rate = TokenRate { decimals: 6, price: DOLLAR.into(), is_enabled: true };
        let view = FundState { fund: Fund::default(), rate, channels: Vec::new(), now: START };
        Self { view, pinged_at: START, rent_requested_at: None }
    }

    pub(crate) fn advance_to(&mut self, now: Timestamp) {
        if day_number(now) != day_number(self.view.now) {
            self.view.fund.reserved_today = U256::ZERO;
        }
        self.view.now = now;
    }

    pub(crate) fn open(&mut self, key: ChannelKey, signer: Address, limit: TokenUnits) {
        assert!(self.view.channel(&key).is_none(), "the channel exists");
        self.view.channels.push(Channel { key: key.clone(), signer, ..Channel::default() });
        self.raise(&key, limit);
    }

    pub(crate) fn raise(&mut self, key: &ChannelKey, amount: TokenUnits) {
        let channel = self.channel(key);
        assert!(channel.is_lasting(), "an ending channel is raised");
        channel.limit += amount;
        let fund = &mut self.view.fund;
        fund.free = fund.free.checked_sub(amount).expect("the fund has the money");
        fund.reserved += amount;
        fund.reserved_today += amount;
        assert!(fund.reserved_today <= fund.settings.daily_limit, "the daily limit is exceeded");
    }

    pub(crate) fn redeem(&mut self, voucher: &SignedVoucher) {
        let channel = self.channel(&voucher.key);
        let value = U256::from(voucher.total).min(channel.limit).saturating_sub(channel.paid);
        if channel.closed || value.is_zero() {
            return;
        }
        channel.paid += value;
        self.view.fund.reserved -= value;
        self.rent_requested_at = None;
        self.update_takeover();
    }

    pub(crate) fn give_notice(&mut self, key: &ChannelKey) {
        self.channel(key).closes_at = Some(self.view.now + NOTICE_PERIOD);
    }

    pub(crate) fn close(&mut self, key: &ChannelKey) {
        let now = self.view.now;
        let channel = self.channel(key);
        assert!(channel.closes_at.is_some_and(|closes_at| closes_at <= now), "the notice is not over");
        channel.closed = true;
        let freed = channel.limit - channel.paid;
        self.view.fund.reserved -= freed;
        self.view.fund.free += freed;
    }

    pub(crate) fn ping(&mut self) {
        self.pinged_at = self.view.now;
        self.update_takeover();
    }

    pub(crate) fn request_rent(&mut self) {
        self.rent_requested_at = Some(self.view.now);
        self.update_takeover();
    }

    pub(crate) fn hand_to(&mut self, manager: Address) {
        self.view.fund.settings.manager = manager;
        self.view.fund.settings.standby = Address::ZERO;
        self.rent_requested_at = None;
        self.ping();
    }

    fn update_takeover(&mut self) {
        let since = self.pinged_at.min(self.rent_requested_at.unwrap_or(Timestamp::MAX));
        self.view.fund.take_over_at = since + NOTICE_PERIOD;
    }

    fn channel(&mut self, key: &ChannelKey) -> &mut Channel {
        self.view.channels.iter_mut().find(|channel| channel.key == *key).expect("a known channel")
    }
}
