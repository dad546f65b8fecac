//! Warns the owner of a vault that its holders are going to delete.
//!
//! Holders delete a vault that has been unpaid or closed for 30 days. They are paid by vouchers, through channels that
//! reserve parts of the vault's fund. The owner can close a channel only three days after giving notice.

use std::fmt;
use std::time::Duration;

use alloy_primitives::{B256, U256};
use futures::future::join_all;
use iono_client::Result;
use iono_client::time::format_timestamp;
use iono_storage_api::{Code, FundView};
use iono_storage_rules::money::limit::DailyLimit;
use iono_storage_rules::money::outlook::{Cause, Creditor, Danger, danger};
use iono_time::{DAY, days};
use iono_vault::GRACE;
use serde::Serialize;
use tokio::time::timeout;

use crate::access::{Access, Found};
use crate::holders::HolderResponse;
use crate::journal::{Journal, Synced};

/// Longest wait for a holder's bill, which has the date of deletion. A slow holder must not hold up the command.
const BILL_TIMEOUT: Duration = Duration::from_secs(3);

/// Says that holders will delete a vault unless its owner acts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Alarm {
    /// Why holders are not paid, or soon will not be.
    pub cause: String,
    /// The earliest time at which a holder deletes the vault, in unix seconds.
    pub deletes_at: u64,
    /// What saves the vault.
    pub remedy: String,
    /// The fund is closed, so money alone does not save the vault.
    #[serde(skip)]
    pub is_closed: bool,
}

impl fmt::Display for Alarm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let date = format_timestamp(self.deletes_at.saturating_mul(1_000));
        write!(f, "{}, so holders may delete the vault's data from {date} on: {}", self.cause, self.remedy)
    }
}

impl Alarm {
    /// The alarm of a vault whose fund has just been closed. It also works if no holder answers.
    pub async fn after_closing(access: &Access) -> Result<Option<Self>> {
        let Some(id) = access.find_fund().await? else { return Ok(None) };
        let Found { mut fund, synced, .. } = access.find(id).await?;
        // A lagging RPC may still show the manager, and the money that was withdrawn.
        fund.fund.free = U256::ZERO;
        fund.fund.settings = Default::default();
        Ok(Self::of(id, &fund, &synced.answers).await)
    }

    /// Reads the fund and asks the holders.
    pub(crate) async fn read(journal: &Journal) -> Result<Option<Self>> {
        let id = journal.holders.vault;
        let view = journal.holders.market.fund(id).await?;
        let synced = journal.sync().await?;
        Ok(Self::of(id, &view, &synced.answers).await)
    }

    /// The alarm that follows from the fund and the holders' answers, if any. Only holders that call the vault unpaid
    /// are asked for more: their bill.
    pub(crate) async fn of(id: B256, view: &FundView, answers: &[HolderResponse]) -> Option<Self> {
        let mut asking = Vec::new();
        for answer in answers {
            asking.push(creditor(answer, view));
        }
        let Danger { cause, deletes_at } = danger(&join_all(asking).await, view)?;
        Some(Self {
            cause: describe(cause, view),
            deletes_at: deletes_at.as_secs(),
            remedy: remedy(cause, id, view),
            is_closed: cause == Cause::Closed,
        })
    }
}

/// What to tell the owner of a vault that no holder gives.
pub(crate) fn hint_without_holders(view: &FundView, synced: &Synced) -> &'static str {
    let has_paid_rent = view
        .all_providers()
        .into_iter()
        .any(|provider| view.channels_of(provider).any(|channel| !channel.paid.is_zero()));
    let was_in_use = has_paid_rent || view.fund.settings.manager.is_zero();
    if !was_in_use {
        "if `iono storage init` has not finished, run it again"
    } else if synced.count_refusals(Code::UnknownVault) > 0 {
        "holders delete a vault that has been unpaid or closed for 30 days; `iono usage list` shows its fund"
    } else {
        "check your connection, and try again later"
    }
}

/// What the fund still has to pay one holder: its debt, and the part of its last voucher that it has not redeemed. Also
/// the holder's daily rent, and when it deletes the vault.
async fn creditor(answer: &HolderResponse, view: &FundView) -> Creditor {
    let state = &answer.state;
    let mut outstanding = view.units(state.debt);
    if let Some(voucher) = &state.voucher
        && let Some(channel) = view.channel(&voucher.key).filter(|channel| !channel.closed)
    {
        outstanding = outstanding.saturating_add(U256::from(voucher.total).saturating_sub(channel.paid));
    }
    let mut deletes_at = None;
    if state.is_unpaid {
        deletes_at = match timeout(BILL_TIMEOUT, answer.holder.bill()).await {
            Ok(Ok(Some(bill))) => bill.deletes_at,
            // Without a bill, the earliest possible date is assumed: the vault cannot have become unpaid before its
            // last payment.
            _ => Some(state.paid_at + GRACE),
        };
    }
    let daily_rent = view.rent(state.prices.storage, state.bytes, days(1));
    Creditor { daily_rent, outstanding, deletes_at }
}

fn describe(cause: Cause, view: &FundView) -> String {
    match cause {
        Cause::Closed => "the fund is closed".to_owned(),
        Cause::Money { time_left: Duration::ZERO } => "the fund's money has run out".to_owned(),
        Cause::Money { time_left } if time_left <= days(1) => "the fund's money ends within a day".to_owned(),
        Cause::Money { time_left } => {
            format!("the fund's money ends within {} days", time_left.as_secs().div_ceil(DAY))
        }
        Cause::Reserved => "all the fund's money is reserved, and some holders get none of it".to_owned(),
        Cause::DailyLimit => {
            let limit = view.token.show(view.fund.settings.daily_limit);
            format!("the fund has money, but its daily limit of {limit} is too low for its costs")
        }
        Cause::Indexer => "the fund has money, but a holder misses its rent from the indexer".to_owned(),
    }
}

fn remedy(cause: Cause, id: B256, view: &FundView) -> String {
    let mut fund = format!("{id:x}");
    fund.truncate(8);
    let top_up = format!("`iono usage top-up {fund} AMOUNT`");
    let storage = format!("iono storage --vault {fund}");
    match cause {
        Cause::Closed => {
            let first_step = if view.fund.free.is_zero() { format!("{top_up} and ") } else { String::new() };
            let mut text = format!("to keep it, run {first_step}`{storage} init` before then");
            // A holder with an open channel counts no days towards the deletion while its debt is small.
            if view.channels.iter().any(|channel| !channel.closed) {
                text += &format!(
                    "; the date can move later until you repeat `iono usage close {fund}` after its three days of notice"
                );
            }
            text
        }
        Cause::Reserved => match first_end_of_notice(view) {
            Some(date) => format!("add money with {top_up}; an old channel frees its rest from {date} on"),
            None => format!("add money with {top_up}"),
        },
        Cause::Money { .. } => format!("add money with {top_up}"),
        Cause::DailyLimit if matches!(DailyLimit::of(view), DailyLimit::Automatic(_)) => {
            format!(
                "`{storage} pay` pays the debts today; with your key, `{storage} init` fits the limit to the rent, \
                 and `{storage} init --daily-limit AMOUNT` sets more"
            )
        }
        Cause::DailyLimit => format!("`{storage} init --daily-limit auto` lets the limit follow the rent"),
        Cause::Indexer => {
            format!(
                "pay it with `{storage} pay`, or name another indexer with `{storage} init --indexer ENDPOINT`"
            )
        }
    }
}

/// The date from which the first of the channels that have a notice can be closed.
fn first_end_of_notice(view: &FundView) -> Option<String> {
    let open = view.channels.iter().filter(|channel| !channel.closed);
    let closes_at = open.filter_map(|channel| channel.closes_at).min()?;
    Some(format_timestamp(closes_at.as_secs().saturating_mul(1_000)))
}

#[cfg(test)]
mod tests;
