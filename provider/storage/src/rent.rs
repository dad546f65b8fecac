//! What each vault owes, its vouchers, and their redemption. It all goes by the chain's time.

use alloy::primitives::{B256, U256};
use alloy::sol_types::SolCall as _;
use iono_bindings::IUsageBook;
use iono_storage_api::{Code, FundView, Refusal};
use iono_usage::{SignedVoucher, channel_id};
use iono_vault::{DAY, GRACE, encode};

use crate::account::Account;
use crate::node::{Node, Vault};

/// Percent of the rent that it insists on. The indexer counts the bytes at other moments.
const INSISTED_PERCENT: u64 = 98;
/// Cents that a vault may owe, if that is more than a day's rent.
const CREDIT_CENTS: u64 = 100;
/// A vault whose fund could pay is kept this many times as long. Its indexer may be lost while its owner is away.
const FUNDED_GRACE_FACTOR: u64 = 6;

impl Node {
    /// Keeps a voucher that the contract would pay.
    pub(crate) async fn take_voucher(&self, id: B256, voucher: SignedVoucher) -> Result<(), Refusal> {
        self.wait_for_chain_turn().await;
        let view = self.market.fund(id).await?;
        let channel = view
            .channels_of(self.settings.provider)
            .find(|channel| channel.key == voucher.key && !channel.closed);
        let channel = channel
            .ok_or_else(|| Code::Invalid.because("the voucher is for no open channel of this holder"))?;
        let checked = self.market.usage().await?.vouchers().check(&voucher, channel, view.fund.owner);
        checked.map_err(|error| Code::Invalid.because(error))?;
        self.count(id, &view, Some(voucher)).await.map(drop)
    }

    /// A vault's round: counts its rent, redeems, and deletes what has expired.
    pub(crate) async fn settle(&self, id: B256) -> anyhow::Result<FundView> {
        let view = self.market.fund(id).await?;
        let account = self.count(id, &view, None).await?;
        self.expire(id, view.now).await?;
        let is_given_up = account.unpaid_seconds >= GRACE;
        for channel in view.channels_of(self.settings.provider).filter(|channel| !channel.closed) {
            let Some(voucher) = account.vouchers.iter().find(|voucher| voucher.key == channel.key) else {
                continue;
            };
            let value = U256::from(voucher.total).min(channel.limit).saturating_sub(channel.paid);
            let is_ending = is_given_up || !channel.closesAt.is_zero();
            if !value.is_zero() && (is_ending || value >= view.cents(self.settings.min_redeem_cents)) {
                let call = IUsageBook::redeemCall { vouchers: vec![voucher.clone()] };
                let intent = format!("redeem:{}:{}", channel_id(&channel.key), voucher.total);
                self.sender.submit_again(&intent, self.market.book.1, call.abi_encode().into()).await?;
                tracing::info!(vault = %id, amount = %view.token.show(value), "redeemed");
            }
        }
        if is_given_up {
            tracing::warn!(vault = %id, "deleting a vault that does not pay");
            self.remove_vault(id).await?;
        }
        Ok(view)
    }

    /// Brings the account up to date.
    pub(crate) async fn count(
        &self,
        id: B256,
        view: &FundView,
        voucher: Option<SignedVoucher>,
    ) -> Result<Account, Refusal> {
        let mut counted = self.accounts.lock().await;
        let Vault { mut account, prices, bytes, sent, .. } = Vault::load(&self.database, id).await?;
        let voucher = voucher
            .filter(|new| !account.vouchers.iter().any(|old| old.key == new.key && old.total > new.total));
        if let Some(new) = &voucher {
            account.vouchers.retain(|old| old.key != new.key);
            account.vouchers.push(new.clone());
        }
        // The time for which it was stopped earns nothing.
        let seconds = if counted.insert(id) { 0 } else { view.now.saturating_sub(account.counted_at) };
        account.owed += prices.storage.rent(bytes, seconds, view.token.price)
            + prices.traffic.of(sent - account.counted_sent, view.token.price);
        (account.counted_at, account.counted_sent) = (account.counted_at.max(view.now), sent);

        let (mut paid, mut has_channel) = (U256::ZERO, false);
        for channel in view.channels_of(self.settings.provider) {
            let voucher =
                account.vouchers.iter().find(|voucher| voucher.key == channel.key && !channel.closed);
            paid += voucher
                .map_or(U256::ZERO, |voucher| U256::from(voucher.total).min(channel.limit))
                .max(channel.paid);
            has_channel |= !channel.closed;
        }
        account.paid = view.precise(paid);
        let credit =
            view.precise(view.cents(CREDIT_CENTS)).max(prices.storage.rent(bytes, DAY, view.token.price));
        let (was_unpaid, debt) = (account.is_unpaid(), account.owed.saturating_sub(account.paid));
        account.is_in_arrears =
            account.owed * U256::from(INSISTED_PERCENT) / U256::from(100) > account.paid + credit;
        account.lacks_channel = !has_channel;
        if !account.is_unpaid() {
            account.unpaid_seconds = 0;
        } else if was_unpaid && view.token.enabled {
            let could_pay = has_channel && view.precise(view.fund.free + view.fund.reserved) >= debt;
            // One wrong time from an RPC must not delete a vault.
            account.unpaid_seconds += seconds.min(DAY) / if could_pay { FUNDED_GRACE_FACTOR } else { 1 };
        }
        let day = prices.storage.rent(bytes, DAY, view.token.price) + view.precise(U256::ONE);
        if voucher.is_some()
            && account.owed * U256::from(INSISTED_PERCENT) / U256::from(100) <= account.paid + day
        {
            account.paid_at = view.now;
        }
        let save = sqlx::query("UPDATE vaults SET account = ?, manager = ? WHERE vault = ?");
        save.bind(encode(&account))
            .bind(encode(&view.fund.settings.manager))
            .bind(&id[..])
            .execute(&self.database)
            .await?;
        Ok(account)
    }
}
