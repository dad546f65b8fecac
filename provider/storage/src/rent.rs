//! What each vault owes, its vouchers, and their redemption. It all goes by the chain's time.

use alloy::primitives::{B256, U256};
use alloy::sol_types::SolCall as _;
use iono_bindings::IUsageBook;
use iono_storage_api::database::MIN_BILLED_BYTES;
use iono_storage_api::{Code, FundView, Refusal};
use iono_usage::{SignedVoucher, channel_id};
use iono_vault::{DAY, encode};
use serde::{Deserialize, Serialize};
use sqlx::SqlitePool;

use crate::node::{Node, Vault};

/// Percent of the rent that it insists on. The indexer counts the bytes at other moments.
const INSISTED_PERCENT: u64 = 98;
/// Cents that a vault may owe, if that is more than a day's rent.
const CREDIT_CENTS: u64 = 100;
/// Seconds for which an unpaid vault is kept.
const GRACE: u64 = 30 * DAY;

/// A vault's money.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Account {
    /// All rent, in 1e-18 whole tokens.
    pub(crate) rent: U256,
    /// What is redeemed or can be, in the same unit.
    pub(crate) paid: U256,
    counted_at: Option<u64>,
    /// The highest of each open channel, the newest last.
    pub(crate) vouchers: Vec<SignedVoucher>,
    pub(crate) paid_at: u64,
    /// Counts towards [`GRACE`].
    pub(crate) unpaid_seconds: u64,
}

/// The pieces that commits have named, and the journal.
pub(crate) async fn billed_bytes(database: &SqlitePool, vault: B256) -> Result<u64, Refusal> {
    let bytes = sqlx::query_scalar(
        "SELECT journal_bytes + (SELECT COALESCE(SUM(MAX(size, ?2)), 0) FROM pieces WHERE vault = ?1 AND is_committed)
         FROM vaults WHERE vault = ?1",
    );
    Ok(bytes.bind(&vault[..]).bind(MIN_BILLED_BYTES).fetch_one(database).await?)
}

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
    pub(crate) async fn settle(&self, id: B256) -> anyhow::Result<()> {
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
            tracing::warn!(vault = %id, "deleting a vault that has not paid for 30 days");
            self.remove_vault(id).await?;
        }
        Ok(())
    }

    /// Brings the account up to date.
    async fn count(
        &self,
        id: B256,
        view: &FundView,
        voucher: Option<SignedVoucher>,
    ) -> Result<Account, Refusal> {
        let _one = self.accounts.lock().await;
        let (vault, bytes) =
            (Vault::load(&self.database, id).await?, billed_bytes(&self.database, id).await?);
        let mut account = vault.account;
        if let Some(new) = voucher
            .filter(|new| !account.vouchers.iter().any(|old| old.key == new.key && old.total > new.total))
        {
            account.vouchers.retain(|old| old.key != new.key);
            account.vouchers.push(new);
            account.paid_at = view.now;
        }
        let seconds = view.now.saturating_sub(account.counted_at.unwrap_or(view.now));
        account.counted_at = account.counted_at.max(Some(view.now));
        account.rent += vault.price.rent(bytes, seconds, view.token.price);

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
            view.precise(view.cents(CREDIT_CENTS)).max(vault.price.rent(bytes, DAY, view.token.price));
        let is_unpaid = !has_channel
            || account.rent * U256::from(INSISTED_PERCENT) / U256::from(100) > account.paid + credit;
        if !is_unpaid {
            account.unpaid_seconds = 0;
        } else if vault.is_unpaid && view.token.enabled && (!has_channel || view.fund.free < view.cents(1)) {
            // One wrong time from an RPC must not delete a vault.
            account.unpaid_seconds += seconds.min(DAY);
        }
        let save = sqlx::query("UPDATE vaults SET account = ?, is_unpaid = ? WHERE vault = ?");
        save.bind(encode(&account)).bind(is_unpaid).bind(&id[..]).execute(&self.database).await?;
        Ok(account)
    }
}
