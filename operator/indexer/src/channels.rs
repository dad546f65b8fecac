//! Opens, raises and ends channels, and signs their vouchers.

use alloy::primitives::aliases::{U96, U160};
use alloy::primitives::{U256, keccak256};
use alloy::sol_types::SolCall;
use iono_bindings::IUsageBook;
use iono_storage_api::{Code, FundView, Refusal, is_lasting};
use iono_telemetry::fail_point;
use iono_usage::{Channel, ChannelKey, SignedVoucher};

use crate::account::Account;
use crate::vault::Vault;

/// What a new channel reserves, and the least that is added.
pub(crate) const MIN_RESERVE_CENTS: u64 = 10;
/// A channel with less left may have promised all of it, in a voucher that is not worth its gas yet.
const MIN_UNSPENT_CENTS: u64 = 200;

impl Vault {
    pub(crate) fn channel_key(&self, payee: U160, account: &Account) -> ChannelKey {
        ChannelKey { fund: self.id, payee, salt: account.salt.unwrap_or_default() }
    }

    /// The payee's channel that this indexer signs for; a new one reserves `least` at least. `view` follows.
    pub(crate) async fn open_channel(
        &self,
        view: &mut FundView,
        payee: U160,
        least: U256,
    ) -> Result<Channel, Refusal> {
        let signer = self.parts.sender.address();
        let earlier = || view.channels.iter().filter(|channel| channel.key.payee == payee);
        if let Some(own) = earlier().rfind(|channel| is_lasting(channel) && channel.signer == signer) {
            return Ok(own.clone());
        }
        // So a repeated attempt opens no second one.
        let salt =
            earlier().map(|channel| channel.key.salt.saturating_add(U96::ONE)).max().unwrap_or_default();
        let (key, limit) = (
            ChannelKey { fund: self.id, payee, salt },
            reserve(view, least.max(view.cents(MIN_RESERVE_CENTS))),
        );
        if limit < least.max(U256::ONE) {
            return Err(no_money());
        }
        self.submit(IUsageBook::openCall { key: key.clone(), signer, limit: limit.saturating_to() }).await?;
        fail_point("indexer.after_open");
        let channel = Channel { key, signer, limit, ..Channel::default() };
        view.channels.push(channel.clone());
        Ok(channel)
    }

    /// Raises a channel that has less than `low` left to `high`, as far as the money goes. Notes in the account what can
    /// then be signed, and returns whether `low` is left.
    pub(crate) async fn cover(
        &self,
        view: &mut FundView,
        payee: U160,
        account: &mut Account,
        [low, high]: [U256; 2],
    ) -> Result<bool, Refusal> {
        let key = self.channel_key(payee, account);
        let Some(place) = view.channels.iter().position(|channel| channel.key == key && !channel.closed)
        else {
            return Ok(true);
        };
        let (mut limit, needed) = (view.channels[place].limit, view.units(account.earned + low));
        if limit <= needed && is_lasting(&view.channels[place]) {
            let more = reserve(
                view,
                view.units(account.earned + high).saturating_sub(limit).max(view.cents(MIN_RESERVE_CENTS)),
            );
            if !more.is_zero() {
                limit += more;
                self.submit(IUsageBook::raiseCall { key, limit: limit.saturating_to() }).await?;
                view.channels[place].limit = limit;
            }
        }
        account.signed = view.units(account.earned).min(limit).max(account.signed);
        Ok(limit > needed)
    }

    pub(crate) async fn voucher(
        &self,
        view: &FundView,
        payee: U160,
        account: &Account,
    ) -> Result<SignedVoucher, Refusal> {
        let (total, traffic) =
            (account.signed.saturating_to(), view.units(account.traffic).min(account.signed).saturating_to());
        Ok(self.parts.market.usage().await?.vouchers().sign(
            &self.parts.gas_key,
            self.channel_key(payee, account),
            total,
            traffic,
        )?)
    }

    /// Gives notice to the channels of former indexers, and closes all whose notice has ended.
    pub(crate) async fn end_old_channels(&self, view: &FundView) -> Result<(), Refusal> {
        let manager = self.parts.sender.address();
        // Without free money no new channel can be opened. So one ends first, while the others name the holders.
        let is_ending = view.channels.iter().any(|channel| !channel.closed && !is_lasting(channel));
        let needed = fullest_channel(view).filter(|_| view.fund.free.is_zero() && !is_ending);
        for Channel { key, signer, closesAt: closes_at, .. } in
            view.channels.iter().filter(|channel| !channel.closed).cloned()
        {
            // A holder keeps the old one until it has a new one, since the channels name the holders.
            let is_holder =
                key.payee.try_into().is_ok_and(|provider: u32| self.members().contains_key(&provider));
            let is_replaced = view
                .channels
                .iter()
                .any(|new| new.key.payee == key.payee && new.signer == manager && is_lasting(new));
            let is_needed = needed.is_some_and(|channel| channel.key == key);
            if closes_at.is_zero() && signer != manager && (is_replaced || !is_holder || is_needed) {
                self.submit(IUsageBook::giveNoticeCall { key }).await?;
            } else if !closes_at.is_zero() && closes_at <= U256::from(view.now) {
                self.submit(IUsageBook::closeCall { key }).await?;
            }
        }
        Ok(())
    }

    pub(crate) async fn submit<C: SolCall>(&self, call: C) -> Result<(), Refusal> {
        let (name, data) = (C::SIGNATURE.split('(').next().unwrap_or_default(), call.abi_encode());
        let intent = format!("{name}:{}", keccak256(&data));
        let sent = self.parts.sender.submit_again(&intent, self.parts.market.book.1, data.into()).await;
        sent.map(drop).map_err(|error| {
            tracing::warn!(vault = %self.id, %error, "cannot call {name}");
            Code::Unavailable
                .because(format_args!("the indexer cannot call `{name}` of UsageBook; its log says why"))
        })
    }
}

/// The lasting channel with the most money left, if that is more than a little.
pub(crate) fn fullest_channel(view: &FundView) -> Option<&Channel> {
    let left = |channel: &&Channel| channel.limit.saturating_sub(channel.paid);
    let fullest = view.channels.iter().filter(|channel| is_lasting(channel)).max_by_key(left);
    fullest.filter(|channel| left(channel) >= view.cents(MIN_UNSPENT_CENTS))
}

/// What the fund and its daily limit allow.
pub(crate) fn reservable(FundView { fund, .. }: &FundView) -> U256 {
    fund.free.min(U256::from(fund.settings.dailyLimit).saturating_sub(fund.reservedToday))
}

/// As much of `wanted` as is allowed; notes it in the view.
pub(crate) fn reserve(view: &mut FundView, wanted: U256) -> U256 {
    let amount = wanted.min(reservable(view));
    let fund = &mut view.fund;
    (fund.free, fund.reservedToday) = (fund.free - amount, fund.reservedToday + amount);
    amount
}

pub(crate) fn no_money() -> Refusal {
    Code::Unpaid.because("the fund, or its daily limit, does not cover what has to be reserved")
}
