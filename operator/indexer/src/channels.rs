//! Opens, raises and ends the channels of a vault's fund, and signs their vouchers.
//!
//! A channel reserves money of the fund for one payee, up to its *limit*. A voucher states the total that the channel
//! owes, and the payee redeems it on the chain. A channel is *lasting* until it gets a notice or is closed.

pub(crate) mod rules;

use alloy::primitives::aliases::U160;
use alloy::primitives::keccak256;
use alloy::sol_types::SolCall;
use iono_bindings::IUsageBook;
use iono_storage_api::{Code, FundView, Refusal, TokenUnits, is_lasting};
use iono_telemetry::fail_point;
use iono_usage::{Channel, ChannelKey, SignedVoucher};

use self::rules::{Coverage, Ending, MIN_RESERVE_CENTS, Reserve};
use crate::account::Account;
use crate::vault::Vault;

/// The indexer's transactions and signatures for one fund.
#[derive(Clone, Copy)]
pub(crate) struct Channels<'a> {
    vault: &'a Vault,
}

impl<'a> Channels<'a> {
    pub(crate) fn of(vault: &'a Vault) -> Self {
        Self { vault }
    }

    /// The key of the channel that an account is about.
    pub(crate) fn key(self, payee: U160, account: &Account) -> ChannelKey {
        ChannelKey { fund: self.vault.id, payee, salt: account.salt.unwrap_or_default() }
    }

    pub(crate) fn holder_key(self, provider: u32, account: &Account) -> ChannelKey {
        self.key(U160::from(provider), account)
    }

    /// Returns the payee's lasting channel that this indexer signs for. If there is none, it opens one that reserves at
    /// least `min_limit`, and adds it to `view`.
    pub(crate) async fn open(
        self,
        view: &mut FundView,
        payee: U160,
        min_limit: TokenUnits,
    ) -> Result<Channel, Refusal> {
        let signer = self.vault.parts.sender.address();
        if let Some(own) = rules::lasting_channel(view, payee, signer) {
            return Ok(own.clone());
        }
        let key = ChannelKey { fund: self.vault.id, payee, salt: rules::next_salt(view, payee) };
        let wanted = min_limit.max(view.cents(MIN_RESERVE_CENTS));
        let limit = rules::reserve(view, wanted);
        if limit.is_zero() || limit < min_limit {
            return Err(no_money());
        }
        self.submit(IUsageBook::openCall { key: key.clone(), signer, limit: limit.saturating_to() }).await?;
        fail_point("indexer.after_open");
        let channel = Channel { key, signer, limit, ..Channel::default() };
        view.channels.push(channel.clone());
        Ok(channel)
    }

    /// Raises the account's channel if it runs low, as far as the money goes. Then it raises the account's signed total
    /// to what is earned, as far as the channel's limit goes. The caller saves the account before it sends a voucher.
    pub(crate) async fn cover(
        self,
        view: &mut FundView,
        payee: U160,
        account: &mut Account,
        reserve: Reserve,
    ) -> Result<Coverage, Refusal> {
        let key = self.key(payee, account);
        let Some(position) = view.channels.iter().position(|channel| channel.key == key && !channel.closed)
        else {
            return Ok(Coverage::Sufficient);
        };
        let mut limit = view.channels[position].limit;
        if is_lasting(&view.channels[position]) {
            let wanted = reserve.wanted_raise(account.earned, limit, view);
            let raise = rules::reserve(view, wanted);
            if !raise.is_zero() {
                limit += raise;
                self.submit(IUsageBook::raiseCall { key, limit: limit.saturating_to() }).await?;
                view.channels[position].limit = limit;
            }
        }
        account.sign_up_to(limit, view);
        Ok(reserve.coverage(account.earned, limit, view))
    }

    /// Signs a voucher for the account's signed total.
    pub(crate) async fn voucher(
        self,
        view: &FundView,
        payee: U160,
        account: &Account,
    ) -> Result<SignedVoucher, Refusal> {
        let parts = &self.vault.parts;
        let total = account.signed.saturating_to();
        let traffic = view.units(account.traffic).min(account.signed).saturating_to();
        let vouchers = parts.market.usage().await?.vouchers();
        Ok(vouchers.sign(&parts.gas_key, self.key(payee, account), total, traffic)?)
    }

    /// Has the contract pay out the account's signed total.
    pub(crate) async fn redeem(self, view: &FundView, payee: U160, account: &Account) -> Result<(), Refusal> {
        let voucher = self.voucher(view, payee, account).await?;
        self.submit(IUsageBook::redeemCall { vouchers: vec![voucher] }).await
    }

    /// Gives each member a channel. It tries all of them, and returns the last failure.
    pub(crate) async fn open_for_members(self, view: &mut FundView) -> Result<(), Refusal> {
        let members = &self.vault.members;
        let mut outcome = Ok(());
        for provider in members.providers_where(|member| !member.has_closed_channel) {
            match self.open(view, U160::from(provider), TokenUnits::ZERO).await {
                Ok(channel) => {
                    members.update(provider, |member| member.account.follow(&channel, view)).await?
                }
                Err(refusal) => outcome = Err(refusal),
            }
        }
        outcome
    }

    /// Gives notice to the channels of former indexers, and closes all whose notice has ended.
    pub(crate) async fn end_old(self, view: &FundView) -> Result<(), Refusal> {
        let manager = self.vault.parts.sender.address();
        let holders = self.vault.members.providers();
        for channel in &view.channels {
            let key = channel.key.clone();
            match rules::ending(channel, view, manager, &holders) {
                Ending::Keep => {}
                Ending::GiveNotice => self.submit(IUsageBook::giveNoticeCall { key }).await?,
                Ending::Close => self.submit(IUsageBook::closeCall { key }).await?,
            }
        }
        Ok(())
    }

    /// Sends a transaction to `UsageBook`, and waits for it.
    pub(crate) async fn submit<C: SolCall>(self, call: C) -> Result<(), Refusal> {
        let function = C::SIGNATURE.split('(').next().unwrap_or_default();
        let data = call.abi_encode();
        self.submit_encoded(function, data).await
    }

    async fn submit_encoded(self, function: &str, data: Vec<u8>) -> Result<(), Refusal> {
        let parts = &self.vault.parts;
        let usage_book = parts.market.usage_book_address();
        let intent = format!("{function}:{}", keccak256(&data));
        if let Err(error) = parts.sender.submit_again(&intent, usage_book, data.into()).await {
            tracing::warn!(vault = %self.vault.id, %error, "cannot call {function}");
            let message = format!("the indexer cannot call `{function}` of UsageBook; its log says why");
            return Err(Code::Unavailable.because(message));
        }
        Ok(())
    }
}

pub(crate) fn no_money() -> Refusal {
    Code::Unpaid.because("the fund, or its daily limit, does not cover what has to be reserved")
}
