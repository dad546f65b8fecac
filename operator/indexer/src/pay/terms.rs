//! The prices at which a holder is paid, and the time from which it earns.
//!
//! An indexer that is new to a vault, or has lost its database, does not know what is owed. It takes what has been paid
//! from the holders' signed vouchers, and believes their word on the rest by the rules of [`handover`].

use alloy::primitives::{Address, U256};
use iono_bindings::IUsageBook;
use iono_primitives::ProviderId;
use iono_storage_api::{Channel, FundView, HolderState, ServiceError, SignedVoucher, Statement};
use iono_storage_rules::money::channels::is_left_over;
use iono_storage_rules::money::handover::{self, Arrears};
use iono_storage_rules::payouts::terms::{self, History, ProvenPayment, TermsResponse};
use iono_time::Timestamp;
use iono_usage::{ToAbi as _, VoucherDomain};

use crate::channels::Channels;
use crate::heartbeat::States;
use crate::vault::Vault;

fn arrears_of(provider: ProviderId, state: &HolderState) -> Arrears {
    Arrears {
        provider,
        price: state.prices.storage,
        bytes: state.bytes,
        debt: state.debt,
        counted_at: state.counted_at,
        paid_at: state.paid_at,
    }
}

/// Whether a voucher is for this channel, and is signed by the channel's signer or by `owner`.
fn is_valid(vouchers: &VoucherDomain, voucher: &SignedVoucher, channel: &Channel, owner: Address) -> bool {
    vouchers.check(&voucher.to_abi(), &channel.to_abi(), owner).is_ok()
}

/// Learns the prices of the holders that have answered, and what the owner or a lost database has signed for them.
pub(crate) async fn learn(vault: &Vault, states: &States, view: &FundView) -> Result<(), ServiceError> {
    let vouchers = vault.parts.market.usage().await?.vouchers();
    let descriptor = vault.descriptor();
    let paid_times = states.values().map(|state| state.paid_at).collect();
    let earliest = handover::earliest_believed(paid_times, descriptor.write_quorum(), view.now);
    for (&provider, state) in states {
        let mut payment = ProvenPayment::default();
        let mut member = vault.members.get(provider).unwrap_or_default();
        if let Some(voucher) = &state.voucher
            && let Some(channel) = view.channel(&Channels::of(vault).holder_key(provider, &member.account))
            && is_valid(&vouchers, voucher, channel, view.fund.owner)
        {
            payment =
                ProvenPayment { total: U256::from(voucher.total), traffic: U256::from(voucher.traffic) };
        }
        // This indexer is going to end the channels of the former one. The holder may be away during the notice and
        // would lose its last voucher, so the indexer redeems that for it now.
        if !member.has_taken_vault()
            && let Some(voucher) = &state.voucher
            && let Some(channel) = view.channel(&voucher.key)
            && is_left_over(voucher, channel, vault.parts.sender.address())
            && is_valid(&vouchers, voucher, channel, view.fund.owner)
        {
            // A failure is logged, and the holder can still redeem the voucher during the notice.
            let _ =
                Channels::of(vault).submit(IUsageBook::redeemCall { vouchers: vec![voucher.to_abi()] }).await;
        }
        let mut history = None;
        if terms::needs_history(&member)
            && let Ok(statement) = last_statement(vault, provider, view).await
        {
            history = Some(History { arrears: arrears_of(provider, state), statement, earliest });
        }
        let answer = TermsResponse { prices: state.prices, payment, history };
        terms::learn(&mut member, &answer, descriptor.ceiling, view, Timestamp::now());
        vault.members.update(provider, |saved| *saved = member).await?;
    }
    Ok(())
}

/// The statement that a holder shows as its last, if the signer of one of the fund's channels has made it.
async fn last_statement(
    vault: &Vault,
    provider: ProviderId,
    view: &FundView,
) -> Result<Option<Statement>, ServiceError> {
    let bill = vault.members.holder(provider)?.bill().await?;
    let Some(signed) = bill.and_then(|bill| bill.last_statement) else { return Ok(None) };
    let vouchers = vault.parts.market.usage().await?.vouchers();
    let voucher = &signed.statement.voucher;
    let is_genuine = view.channel(&voucher.key).is_some_and(|channel| {
        signed.is_signed_by(channel.signer) && is_valid(&vouchers, voucher, channel, channel.signer)
    });
    Ok(is_genuine.then_some(signed.statement))
}

/// Whether a holder has a higher voucher of this indexer than the database. The database gets each voucher before it
/// is sent, so it must have been restored from a backup.
pub(crate) async fn database_lacks_payments(
    vault: &Vault,
    states: &States,
    view: &FundView,
) -> Result<bool, ServiceError> {
    let vouchers = vault.parts.market.usage().await?.vouchers();
    for (provider, member) in vault.members.all() {
        if member.has_taken_vault()
            && let Some(state) = states.get(&provider)
            && let Some(voucher) = &state.voucher
            && let Some(channel) = view.channel(&Channels::of(vault).holder_key(provider, &member.account))
            && U256::from(voucher.total) > member.account.signed
            && is_valid(&vouchers, voucher, channel, channel.signer)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Makes the next [`learn`] begin all accounts anew, after payments that the database does not know.
pub(crate) async fn forget(vault: &Vault) -> Result<(), ServiceError> {
    let mut members = vault.members.all();
    vault.index.unused.check_all_again();
    for member in members.values_mut() {
        terms::forget(member);
    }
    vault.members.save(members).await
}
