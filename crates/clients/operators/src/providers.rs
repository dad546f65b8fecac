//! A provider's accounts and earnings, and the settings that its owner changes.

use std::collections::BTreeMap;

use alloy::primitives::{Address, U256};
use futures::future::try_join_all;
use iono_bindings::{IEscrow, IProviderAccount, IProviderRegistry, ProviderRecord};
use iono_error::Result;
use iono_reader::amount::Amount;
use iono_reader::chain::{CallContext as _, Chain};
use iono_reader::token::Tokens;
use iono_transactor::Transactor;
use iono_transactor::tx::{Step, StepReceipt};
use serde::Serialize;

/// Who owns a provider, and where its money is.
#[derive(Debug, Clone)]
pub struct Holdings {
    /// Who owns the provider.
    pub owner: Address,
    /// The provider's own contract.
    pub account: Address,
    /// Who gets the provider's earnings.
    pub payout: Address,
    /// The provider's owner's stake, in wei of SPON.
    pub own_stake_wei: U256,
    /// The stake that counts for it, in wei of SPON.
    pub counted_stake_wei: U256,
    /// What the provider has earned and not cashed out, by the token's symbol.
    pub to_cash_out: BTreeMap<String, Amount>,
}

/// Tokens that were taken out of a provider's contract.
#[derive(Debug, Clone, Serialize)]
pub struct Swept {
    /// The provider.
    pub provider: u32,
    /// The provider's contract.
    pub account: Address,
    /// The token's symbol.
    pub token: String,
    /// What was taken out.
    pub amount: Amount,
    /// The account that has received the tokens.
    pub to: Address,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// Reads who owns a provider, and where its money is.
pub async fn holdings(chain: &Chain, provider: u32) -> Result<Holdings> {
    let id = U256::from(provider);
    let owner = chain.registry().ownerOf(id).call().await.or_call("cannot read the provider's owner")?;
    let account = account_of(chain, provider).await?;
    let escrow = chain.escrow();
    let payout = escrow.payoutOf(id).call().await.or_call("cannot read the provider's payout")?;
    let stake = chain.staking().stakeOf(id).call().await.or_call("cannot read the provider's stake")?;

    let tokens = Tokens::load(chain).await?;
    let reads = tokens.0.iter().map(async |token| -> Result<Amount> {
        let ledger = escrow.ledgerOf(id, U256::from(token.id)).call().await;
        Ok(token.amount(ledger.or_call("cannot read the ledger")?.net))
    });
    let mut to_cash_out = BTreeMap::new();
    for earned in try_join_all(reads).await? {
        if !earned.units.is_zero() {
            to_cash_out.insert(earned.symbol.clone(), earned);
        }
    }
    Ok(Holdings {
        owner,
        account,
        payout,
        own_stake_wei: stake.own,
        counted_stake_wei: stake.counted,
        to_cash_out,
    })
}

/// Proposes a provider, which the client's account will own. Unless governance approves each one, that registers it.
pub async fn propose(transactor: &Transactor, record: ProviderRecord) -> Result<StepReceipt> {
    let call = IProviderRegistry::proposeCall { record };
    transactor
        .send(Step::new("propose", "propose the provider", transactor.chain().book.provider_registry, &call))
        .await
}

/// The number of an owner's proposal of this hot key that governance has neither approved nor rejected.
pub async fn open_proposal(chain: &Chain, owner: Address, hot_key: Address) -> Result<Option<u64>> {
    let registry = chain.book.provider_registry;
    let of_owner = [None, Some(owner.into_word()), None];
    let proposals = chain.all_events::<IProviderRegistry::ProviderProposed>(registry, of_owner).await?;
    let Some((newest, _)) = proposals.iter().rfind(|(event, _)| event.record.hotKey == hot_key) else {
        return Ok(None);
    };
    let of_proposal = [Some(newest.proposal.into()), None, None];
    if !chain.all_events::<IProviderRegistry::ProposalRejected>(registry, of_proposal).await?.is_empty() {
        return Ok(None);
    }
    let approved = chain.all_events::<IProviderRegistry::ProviderRegistered>(registry, of_owner).await?;
    let is_approved = approved.iter().any(|(event, _)| event.proposal == newest.proposal);
    Ok((!is_approved).then(|| newest.proposal.saturating_to()))
}

/// Replaces a provider's record.
pub async fn set_record(
    transactor: &Transactor,
    provider: u32,
    record: ProviderRecord,
) -> Result<StepReceipt> {
    let call = IProviderRegistry::setRecordCall { provider: U256::from(provider), record };
    let doing = format!("change the record of provider {provider}");
    transactor.send(Step::new("set_record", doing, transactor.chain().book.provider_registry, &call)).await
}

/// Moves a provider down to a trust tier that asks for less stake.
pub async fn lower_trust_tier(transactor: &Transactor, provider: u32, tier: u8) -> Result<StepReceipt> {
    let call =
        IProviderRegistry::lowerTrustTierCall { provider: U256::from(provider), tier: U256::from(tier) };
    let doing = format!("move provider {provider} down to tier {tier}");
    transactor
        .send(Step::new("lower_trust_tier", doing, transactor.chain().book.provider_registry, &call))
        .await
}

/// Lets a provider take no new leases, or take them again.
pub async fn set_draining(transactor: &Transactor, provider: u32, draining: bool) -> Result<StepReceipt> {
    let call = IProviderRegistry::setDrainingCall { provider: U256::from(provider), draining };
    let doing = format!("change provider {provider}");
    transactor.send(Step::new("set_draining", doing, transactor.chain().book.provider_registry, &call)).await
}

/// Names who gets a provider's earnings.
pub async fn set_payout(transactor: &Transactor, provider: u32, payout: Address) -> Result<StepReceipt> {
    let call = IEscrow::setPayoutCall { provider: U256::from(provider), payout };
    let doing = format!("set the payout of provider {provider}");
    transactor.send(Step::new("set_payout", doing, transactor.chain().book.escrow, &call)).await
}

/// Takes all of a token out of a provider's contract, for `to` or else for the client's account.
pub async fn sweep(
    transactor: &Transactor,
    provider: u32,
    token: Option<&str>,
    to: Option<Address>,
) -> Result<Swept> {
    let tokens = transactor.tokens().await?;
    let token = transactor.pick_token(&tokens, token)?;
    let sender = transactor.sender().await?;
    let to = to.unwrap_or_else(|| sender.address());
    let account = account_of(transactor.chain(), provider).await?;
    let call = IProviderAccount::sweepCall { asset: token.asset, to };
    let doing = format!("sweep the account of provider {provider}");
    let receipt = sender.send_last(Step::new("sweep", doing, account, &call)).await?;
    let units = receipt.event::<IProviderAccount::Swept>().map_or(U256::ZERO, |event| event.amount);
    Ok(Swept {
        provider,
        account,
        token: token.symbol.clone(),
        amount: token.amount(units),
        to,
        transactions: vec![receipt],
    })
}

async fn account_of(chain: &Chain, provider: u32) -> Result<Address> {
    let account = chain.registry().accountOf(U256::from(provider)).call().await;
    account.or_call("cannot read the provider's account")
}
