//! The indexer's own pay, through a channel like a holder's.

use alloy::primitives::U256;
use alloy::primitives::aliases::U160;
use iono_bindings::IUsageBook;
use iono_storage_api::{Fee, FundView, Refusal, is_lasting};
use iono_vault::{MONTH, encode};

use crate::account::Account;
use crate::vault::Vault;

/// A smaller voucher waits, unless its channel is ending.
const MIN_REDEEM_CENTS: u64 = 100;

impl Vault {
    /// Comes before the holders' channels, whose gas the fee for the setup pays.
    pub(crate) async fn open_fee_channel(&self, view: &mut FundView) -> Result<(), Refusal> {
        let (fee, mut account) = (self.parts.settings.fee, self.fee.lock().clone());
        if fee == Fee::default() {
            return Ok(());
        }
        let is_new =
            account.salt.is_none() && !view.channels.iter().any(|channel| channel.key.payee == self.payee());
        let setup = if is_new { cents(view, fee.setup_cents) } else { U256::ZERO };
        let channel = self.open_channel(view, self.payee(), view.units(setup)).await?;
        account.follow(&channel, view);
        account.earned += setup;
        account.signed = account.signed.max(view.units(setup));
        self.save_fee(account).await
    }

    /// Adds its share of what holders have earned, and the monthly part.
    pub(crate) async fn count_fee(&self, view: &mut FundView, of_holders: U256) -> Result<(), Refusal> {
        let (fee, mut account) = (self.parts.settings.fee, self.fee.lock().clone());
        if account.salt.is_none() {
            return Ok(());
        }
        // It does not bill the time for which it was stopped.
        let seconds = view
            .now
            .saturating_sub(account.counted_at.unwrap_or(view.now))
            .min(2 * self.parts.settings.audit_seconds.get());
        account.earned += of_holders * U256::from(fee.percent) / U256::from(100)
            + cents(view, fee.monthly_cents) * U256::from(seconds) / U256::from(MONTH);
        account.counted_at = account.counted_at.max(Some(view.now));
        let covered =
            self.cover(view, self.payee(), &mut account, [U256::ZERO, cents(view, fee.monthly_cents)]).await;
        self.save_fee(account).await.and(covered.map(drop))
    }

    pub(crate) async fn redeem_fee(&self, view: &FundView) -> Result<(), Refusal> {
        let account = self.fee.lock().clone();
        let Some(channel) =
            view.channel(&self.channel_key(self.payee(), &account)).filter(|channel| !channel.closed)
        else {
            return Ok(());
        };
        let least = if is_lasting(channel) { view.cents(MIN_REDEEM_CENTS) } else { U256::ONE };
        if account.signed >= channel.paid + least {
            self.submit(IUsageBook::redeemCall {
                vouchers: vec![self.voucher(view, self.payee(), &account).await?],
            })
            .await?;
        }
        Ok(())
    }

    fn payee(&self) -> U160 {
        self.parts.sender.address().into()
    }

    async fn save_fee(&self, account: Account) -> Result<(), Refusal> {
        let save = sqlx::query("UPDATE index_vaults SET fee = $2 WHERE vault = $1");
        save.bind(&self.id[..]).bind(encode(&account)).execute(self.database()).await?;
        *self.fee.lock() = account;
        Ok(())
    }
}

/// In 1e-18 whole tokens.
fn cents(view: &FundView, cents: u32) -> U256 {
    if cents == 0 { U256::ZERO } else { view.precise(view.cents(cents.into())) }
}
