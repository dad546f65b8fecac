//! The owner pays holders without an indexer.

use alloy::primitives::U256;
use alloy::primitives::aliases::U96;
use futures::future::join_all;
use iono_client::{Amount, Error, ErrorKind, Result};
use iono_storage_api::{Code, FundView, is_lasting};
use iono_usage::UsageBook;
use serde::Serialize;

use crate::holders::Answer;
use crate::sync::{Synced, sync};
use crate::vault::{Access, Vault};

/// What a holder says that the vault owes it.
#[derive(Debug, Clone, Serialize)]
pub struct Debt {
    /// Its provider.
    pub provider: u32,
    /// Nobody has checked it.
    pub amount: Amount,
    /// Whether it has now been paid.
    pub is_paid: bool,
}

impl Vault {
    /// The debts at holders that refuse to work. It pays the smallest first, up to `most` whole tokens in all.
    /// If it cannot pay one, it pays the others and then fails.
    pub async fn pay(&self, access: &Access, most: Option<&str>) -> Result<Vec<Debt>> {
        let view = self.holders.market.fund(self.id).await?;
        let mut left = most.map(|text| view.token.parse(text)).transpose()?.unwrap_or_default();
        let Synced { answers: mut unpaid, refusals } = sync(&self.index, &self.holders).await?;
        // The journal needs no slow holder, but a slow holder needs its rent.
        let ask_again = async |provider: u32| {
            let holder = self.holders.present(provider)?;
            Some(Answer { provider, state: holder.state().await.ok()?, holder })
        };
        let missed = refusals.into_iter().filter(|(_, refusal)| refusal.code == Code::Unavailable);
        unpaid.extend(join_all(missed.map(|(provider, _)| ask_again(provider))).await.into_iter().flatten());
        unpaid.retain(|answer| answer.state.is_unpaid);
        unpaid.sort_by_key(|answer| answer.state.debt);
        let (mut debts, mut failures) = (Vec::new(), Vec::new());
        for answer in &unpaid {
            let amount = view.units(answer.state.debt).saturating_add(U256::ONE);
            let is_paid = amount <= left;
            if is_paid {
                // One that refuses its voucher has got it all the same.
                failures.extend(pay_holder(access, &view, answer, amount).await.err());
                left -= amount;
            }
            debts.push(Debt { provider: answer.provider, amount: view.token.amount(amount), is_paid });
        }
        let join = |first: Error, next| Error { message: format!("{first}; {next}"), ..first };
        failures.into_iter().reduce(join).map_or(Ok(debts), Err)
    }
}

async fn pay_holder(
    access: &Access,
    view: &FundView,
    Answer { provider, holder, state }: &Answer,
    amount: U256,
) -> Result<()> {
    // It opens none: the channels name the holders, so a few new ones would hide the others.
    let channel = view.channels_of(*provider).rfind(|channel| is_lasting(channel)).ok_or_else(|| {
        Error::new(ErrorKind::Funds, format!("the channel to provider {provider} has ended"))
            .hint("`iono storage init` has an indexer open new ones")
    })?;
    let (usage, key) = (UsageBook::of(&access.client)?, channel.key.clone());
    let last = state
        .voucher
        .as_ref()
        .filter(|voucher| usage.vouchers().check(voucher, channel, view.fund.owner).is_ok());
    let total = last.map_or(U256::ZERO, |last| U256::from(last.total)).max(channel.paid) + amount;
    let traffic = last.map_or(U96::ZERO, |last| last.traffic);
    if total > channel.limit {
        usage.raise(key.clone(), total.saturating_to()).await?;
    }
    let taken =
        holder.pay(&usage.vouchers().sign(&access.wallet, key, total.saturating_to(), traffic)?).await;
    taken.map_err(|refusal| {
        Error::new(ErrorKind::Provider, format!("provider {provider} takes no voucher: {refusal}"))
            .hint("repeat the command")
    })
}
