//! The rent that a holder earns in an audit round. [`accrue`] is the rule.

use iono_storage_api::{FundView, PreciseAmount, Refusal};
use iono_vault::Price;

use crate::audit::rules::Visit;
use crate::heartbeat::States;
use crate::vault::Vault;

/// What the indexer knows of one holder for the time since its rent was last counted.
#[derive(Debug, Clone, Copy)]
struct Period {
    seconds: u64,
    price: Price,
    /// The holder has given correct proofs for this round's fresh questions; see [`Visit::earns_rent`].
    has_proven_data: bool,
    /// The bytes that the holder should have now, according to the index.
    indexed_bytes: u64,
    /// The bytes for which its rent was last counted.
    earlier_bytes: u64,
    /// The bytes that the holder itself bills, or `None` if it has not answered.
    claimed_bytes: Option<u64>,
    /// What the holder says it is owed beyond what its account has.
    claimed_debt: PreciseAmount,
}

/// What a [`Period`] changes in a holder's record.
#[derive(Debug, PartialEq, Eq)]
struct Accrual {
    rent: PreciseAmount,
    /// The part of the period that is dealt with, as paid or as lost. The rest waits for the next audit round.
    paid_or_lost_seconds: u64,
    /// The `earlier_bytes` of the next period.
    bytes: u64,
}

/// Decides what a holder earns for a period. `max_lost_seconds` is the most time that one audit without proof costs.
fn accrue(period: Period, max_lost_seconds: u64, token_price: u128) -> Accrual {
    let bytes = match period.claimed_bytes {
        Some(claimed_bytes) => period.indexed_bytes.min(claimed_bytes),
        None => period.indexed_bytes,
    };
    if !period.has_proven_data {
        return Accrual {
            rent: PreciseAmount::ZERO,
            // Older time, as after the indexer was stopped, is still paid when the holder passes a later audit.
            paid_or_lost_seconds: period.seconds.min(max_lost_seconds),
            // Bytes that no audit has shown must not raise what the holder can claim for the next period.
            bytes: bytes.min(period.earlier_bytes),
        };
    }
    let rent_for = |bytes| period.price.rent(bytes, period.seconds, token_price);
    // Data may have been deleted during the period, and then today's bytes are too few. So the holder's own count is
    // believed, up to the rent for the larger of the sizes at the period's beginning and at its end.
    let max_believed = rent_for(period.indexed_bytes.max(period.earlier_bytes));
    let believed_debt = period.claimed_debt.min(max_believed);
    Accrual { rent: rent_for(bytes).max(believed_debt), paid_or_lost_seconds: period.seconds, bytes }
}

/// Adds to each holder's account the rent that it has earned, and returns the sum.
pub(super) async fn count(
    vault: &Vault,
    view: &FundView,
    states: &States,
    visits: &[Visit],
) -> Result<PreciseAmount, Refusal> {
    let max_lost_seconds = vault.parts.settings.max_seconds_between_audits();
    let mut total = PreciseAmount::ZERO;
    for (provider, member) in vault.members.all() {
        let Some(prices) = member.prices else { continue };
        let Some(counted_at) = member.account.counted_at else { continue };
        let state = states.get(&provider);
        let visit = visits.iter().find(|visit| visit.provider == provider);
        let period = Period {
            seconds: view.now.saturating_sub(counted_at),
            price: prices.storage,
            has_proven_data: visit.is_some_and(|visit| visit.earns_rent),
            indexed_bytes: vault.index.unused.billed_bytes(provider, counted_at).await?,
            earlier_bytes: member.bytes,
            claimed_bytes: state.map(|state| state.bytes),
            claimed_debt: state
                .map_or(PreciseAmount::ZERO, |state| member.account.uncounted(state.debt, view)),
        };
        let accrual = accrue(period, max_lost_seconds, view.token.price);
        vault
            .members
            .update(provider, |member| {
                member.account.earned += accrual.rent;
                member.account.counted_at = Some(counted_at + accrual.paid_or_lost_seconds);
                member.bytes = accrual.bytes;
            })
            .await?;
        total += accrual.rent;
    }
    vault.index.unused.forget_expired(view.now).await?;
    Ok(total)
}

/// Starts the last billed days of unused copies. `offered_commit` is the last commit that the visits have offered.
///
/// This follows the round's payout, since only that shows whether the fund covers the rent that was just counted.
pub(super) async fn begin_retentions(
    vault: &Vault,
    view: &FundView,
    visits: &[Visit],
    offered_commit: u64,
) -> Result<(), Refusal> {
    for (provider, member) in vault.members.all() {
        let is_earning = member.prices.is_some() && member.account.counted_at.is_some();
        let visit = visits.iter().find(|visit| visit.provider == provider);
        if is_earning && begins_retention(visit, member.account.is_paid(view)) {
            vault.index.unused.begin_retention(provider, offered_commit, view.now).await?;
        }
    }
    Ok(())
}

/// Whether the time for which a holder keeps, and bills, its newly unused copies begins now. A holder that is away,
/// or that refuses the journal because it is unpaid, does not learn what has been freed, and keeps it for longer.
fn begins_retention(visit: Option<&Visit>, is_paid: bool) -> bool {
    visit.is_some_and(|visit| visit.has_journal || is_paid)
}

#[cfg(test)]
mod tests;
