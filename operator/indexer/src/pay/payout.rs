//! Sends a holder a voucher for what it has earned, and keeps money reserved for its future rent.

use alloy::primitives::U256;
use alloy::primitives::aliases::U160;
use iono_storage_api::{Code, FundView, HolderState, PreciseAmount, Refusal, TokenUnits, is_lasting};
use iono_time::DAY;

use crate::channels::rules::{Coverage, Reserve, reservable};
use crate::channels::{Channels, no_money};
use crate::member::Member;
use crate::vault::Vault;

/// A holder's channel is raised when it has rent for no more than this time.
const MIN_RESERVE_SECONDS: u64 = 7 * DAY;
/// A raise reserves rent for this time.
const TARGET_RESERVE_SECONDS: u64 = 21 * DAY;

/// Whether a holder gets vouchers. Its health does not matter: what it has earned stays its own.
fn is_payable(member: &Member) -> bool {
    member.has_taken_vault() && member.account.has_channel() && !member.has_closed_channel
}

fn reserve_for(member: &Member, max_reserve: PreciseAmount, view: &FundView) -> Reserve {
    Reserve {
        minimum: member.expected_rent(MIN_RESERVE_SECONDS, view),
        target: member.expected_rent(TARGET_RESERVE_SECONDS, view).min(max_reserve),
    }
}

/// A holder with a lasting channel.
struct Payee {
    member: Member,
    limit: TokenUnits,
}

/// Shares scarce money: the debts to all holders come first, and the channels that run low get equal parts of the rest.
fn equal_part(payees: &[Payee], view: &FundView) -> PreciseAmount {
    let mut left = reservable(view);
    let mut low_channels = 0_u32;
    for Payee { member, limit } in payees {
        let earned = member.account.earned;
        let unreserved_debt = view.units(earned).saturating_sub(*limit);
        left = left.saturating_sub(unreserved_debt);
        if *limit <= view.units(earned + member.expected_rent(MIN_RESERVE_SECONDS, view)) {
            low_channels += 1;
        }
    }
    view.precise(left) / U256::from(low_channels.max(1))
}

/// The most that one holder's channel may reserve for future rent in this round.
pub(super) fn max_reserve(vault: &Vault, view: &FundView) -> PreciseAmount {
    let mut payees = Vec::new();
    for (provider, member) in vault.members.all() {
        let key = Channels::of(vault).holder_key(provider, &member.account);
        if let Some(channel) = view.channel(&key)
            && is_lasting(channel)
        {
            payees.push(Payee { member, limit: channel.limit });
        }
    }
    equal_part(&payees, view)
}

/// Pays one holder. If its channel is short of money, it pays what the channel has, and then fails.
pub(super) async fn pay(
    vault: &Vault,
    view: &mut FundView,
    provider: u32,
    state: &HolderState,
    max_reserve: PreciseAmount,
) -> Result<(), Refusal> {
    let Some(member) = vault.members.get(provider).filter(is_payable) else { return Ok(()) };
    let channels = Channels::of(vault);
    let payee = U160::from(provider);
    let reserve = reserve_for(&member, max_reserve, view);
    let mut account = member.account;
    let coverage = channels.cover(view, payee, &mut account, reserve).await?;

    // The database gets the total before the holder does, so that a crash loses no voucher.
    vault.members.update(provider, |member| member.account.signed = account.signed).await?;
    let holder = vault.members.holder(provider)?;
    let voucher = channels.voucher(view, payee, &account).await?;
    let delivered = holder.pay(&voucher).await;

    // An audit excuses a holder that calls the vault unpaid. Here it shows whether the holder was right.
    if state.is_unpaid && account.is_paid(view) {
        let is_still_unpaid = holder.state().await.is_ok_and(|state| state.is_unpaid);
        if is_still_unpaid {
            tracing::warn!(vault = %vault.id, provider, "a holder asks for more than it has earned");
            vault.members.update(provider, Member::penalise).await?;
        }
    }
    if let Err(refusal) = delivered {
        return Err(
            Code::Unavailable.because(format_args!("provider {provider} takes no voucher: {refusal}"))
        );
    }
    match coverage {
        Coverage::Sufficient => Ok(()),
        Coverage::Short => Err(no_money()),
    }
}

#[cfg(test)]
mod tests;
