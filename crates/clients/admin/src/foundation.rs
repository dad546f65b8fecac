//! The foundation delegates to new providers, and reclaims the stake once their capacity is well used (SP-4).

#[cfg(test)]
mod tests;

use alloy::primitives::{Address, U256};
use iono_bindings::IFoundationDelegation::{self, FoundationDelegated, FoundationRepaid};
use iono_bindings::{IEscrow, revert_from_call};
use iono_client::chain::{CallContext as _, Chain};
use iono_client::providers::Provider;
use iono_client::spon::Spon;
use iono_client::staking::{
    StakeWithdrawn, StakingPools, UnbondingRequest, Unstaked, parse_payment, send_withdrawals, with_margin,
};
use iono_client::token::Token;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{AmountOrAll, Client, Error, ErrorKind, Result, allowance};
use serde::Serialize;

use crate::SPON_ID;
use crate::described::{Changes, send_described};

/// A new delegation of the foundation.
#[derive(Debug, Clone, Serialize)]
pub struct Delegated {
    /// The provider to which the foundation has delegated.
    pub provider: u32,
    /// The SPON that were delegated.
    pub delegated: Spon,
    /// Unix seconds until which the delegation stays, unless the provider is well used before.
    pub committed_until: u64,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// A provider whose stake the foundation has filled up.
#[derive(Debug, Clone, Serialize)]
pub struct Invited {
    /// The provider's number.
    pub provider: u32,
    /// Who owns the provider.
    pub owner: Address,
    /// The address of its lease API.
    pub endpoint: String,
    /// The provider's stake from the next era on.
    pub stake: Spon,
    /// The foundation's new delegation; `None` if the provider had enough stake.
    pub delegation: Option<Delegated>,
}

/// What the foundation has delegated to one provider.
#[derive(Debug, Clone, Serialize)]
pub struct Delegation {
    /// The provider.
    pub provider: u32,
    /// What the delegation is worth now.
    pub tokens: Spon,
    /// The leased part of the provider's capacity, in basis points.
    pub utilisation_bp: u64,
    /// Unix seconds until which the delegation stays, unless the provider is well used before.
    pub committed_until: u64,
    /// Whether the foundation may take the delegation back now.
    pub reclaimable: bool,
}

/// All that the foundation has with providers.
#[derive(Debug, Clone)]
pub struct Delegations {
    /// The foundation's account.
    pub foundation: Address,
    /// The utilisation from which a provider is well used, in basis points.
    pub threshold_bp: u64,
    /// What is delegated.
    pub delegations: Vec<Delegation>,
    /// What was reclaimed, and not withdrawn yet.
    pub unbonding: Vec<UnbondingRequest>,
    /// The chain's time of the reading, in unix seconds.
    pub now: u64,
}

/// The delegations of a market's foundation.
#[derive(Debug)]
pub struct Foundation<'a> {
    client: &'a Client,
    spon: Token,
    /// The contract that holds the shares for the foundation.
    contract: Address,
}

impl<'a> Foundation<'a> {
    /// Fails if the address book names no contract for the delegations.
    pub async fn of(client: &'a Client) -> Result<Self> {
        let spon = client.tokens().await?.by_id(SPON_ID)?.clone();
        Ok(Self { client, spon, contract: *client.chain().foundation()?.address() })
    }

    /// Makes another account the foundation. The client's account is the present one, or an administrator.
    pub async fn replace(&self, account: Address) -> Result<Changes> {
        let chain = self.chain();
        // Only an escrow contract whose foundation can change has the function `totalFeesOf`, so a revert shows an
        // older one.
        let probe = chain.escrow().totalFeesOf(U256::ZERO, U256::ZERO).call().await;
        if probe.is_err_and(|error| revert_from_call(&error).is_some()) {
            let message =
                "the foundation cannot be replaced: this market's contracts have fixed it at the launch";
            return Err(Error::new(ErrorKind::Refused, message));
        }
        let call = IEscrow::setFoundationCall { account };
        let step = Step::new("set_foundation", "replace the foundation", chain.book.escrow, &call);
        send_described(self.client, vec![step]).await
    }

    /// Delegates whole SPON of the account to a provider.
    pub async fn delegate(&self, provider: u32, amount: &str) -> Result<Delegated> {
        let chain = self.chain();
        let sender = self.client.sender().await?;
        let _funds = self.client.lock_funds().await;
        let tokens = parse_payment(chain, &sender, &self.spon, amount).await?;
        let mut transactions = Vec::new();
        allowance::approve(chain, &sender, &self.spon, self.contract, tokens, &mut transactions).await?;

        let call = IFoundationDelegation::delegateCall {
            provider: U256::from(provider),
            tokens,
            minShares: self.pools().min_shares(provider, tokens).await?,
        };
        let doing = format!("delegate {} of the foundation to provider {provider}", self.spon.show(tokens));
        let receipt = sender.send_last(Step::new("delegate", doing, self.contract, &call)).await?;
        let Some(event) = receipt.event::<FoundationDelegated>() else {
            return Err(Error::new(ErrorKind::Rpc, "the receipt shows no delegation"));
        };
        transactions.push(receipt);
        let committed_until = event.committedUntil.saturating_to();
        Ok(Delegated { provider, delegated: tokens.into(), committed_until, transactions })
    }

    /// Delegates what a provider lacks of one and a half times its tier's minimum stake. Doing it again delegates
    /// nothing.
    pub async fn invite(&self, provider: u32) -> Result<Invited> {
        let chain = self.chain();
        let record = Provider::load(chain, provider).await?;
        let staking = chain.staking();
        let id = U256::from(provider);
        let unread = "cannot read the provider's stake";
        let owner = chain.registry().ownerOf(id).call().await.or_call("cannot read the provider's owner")?;
        let least = staking.tierStake(U256::from(record.profile.trust_tier)).call().await.or_call(unread)?;
        // A delegation counts as stake only from the next era on. The pool has it at once, so a second invitation sees
        // the first.
        let staked = staking.poolOf(id).call().await.or_call(unread)?.tokens;
        let missing = with_margin(least).saturating_sub(staked);
        let delegation = if missing.is_zero() {
            None
        } else {
            Some(self.delegate(provider, &self.spon.plain(missing)).await?)
        };
        Ok(Invited {
            provider,
            owner,
            endpoint: record.record.endpoint,
            stake: (staked + missing).into(),
            delegation,
        })
    }

    /// Starts to take whole SPON back from a provider, or `all`.
    pub async fn reclaim(&self, provider: u32, amount: &str) -> Result<Unstaked> {
        let pools = self.pools();
        let held = pools.staking.sharesOf(U256::from(provider), self.contract).call().await;
        let held = held.or_call("cannot read the foundation's delegation")?;
        let shares = match AmountOrAll::from(amount) {
            AmountOrAll::All => held,
            AmountOrAll::Exact(amount) => pools.shares_for(provider, self.spon.parse(amount)?).await?,
        };
        if held.is_zero() || shares > held {
            let what = if held.is_zero() { "nothing" } else { "less than that" };
            let why = format!("the foundation has {what} at provider {provider}");
            return Err(Error::new(ErrorKind::NotFound, why)
                .hint("`iono admin foundation show` says what; `all` takes everything"));
        }
        let call = IFoundationDelegation::reclaimCall { provider: U256::from(provider), shares };
        let doing = format!("reclaim the foundation's delegation from provider {provider}");
        let receipt = self.client.send(Step::new("reclaim", doing, self.contract, &call)).await?;
        pools.unbonding_started(provider, receipt)
    }

    /// Pays the foundation one request that has unbonded, or all of them.
    pub async fn withdraw(&self, request: Option<u64>) -> Result<StakeWithdrawn> {
        let requests = self.pools().withdrawable_requests(self.chain(), self.contract, request).await?;
        if requests.is_empty() {
            return Err(Error::new(ErrorKind::NotFound, "nothing of the foundation's has unbonded")
                .hint("`iono admin foundation show` says when"));
        }
        let sender = self.client.sender().await?;
        let call = |request| IFoundationDelegation::withdrawCall { request };
        let transactions = send_withdrawals(&sender, self.contract, requests, call).await?;
        let repaid = transactions.iter().filter_map(StepReceipt::event::<FoundationRepaid>);
        let total: U256 = repaid.map(|event| event.tokens).sum();
        Ok(StakeWithdrawn { withdrawn: total.into(), transactions })
    }

    /// Reads where the foundation delegates, and what unbonds.
    pub async fn delegations(&self) -> Result<Delegations> {
        let chain = self.chain();
        let contract = chain.foundation()?;
        let staking = chain.staking();
        let unread = "cannot read the foundation's delegations";
        let threshold_bp = contract.threshold().call().await.or_call(unread)?.saturating_to();
        let foundation = contract.foundation().call().await.or_call(unread)?;
        let (_, now) = chain.head().await?;

        let mut delegations = Vec::new();
        for provider in Provider::all(chain).await? {
            let id = U256::from(provider.id);
            let shares = staking.sharesOf(id, self.contract).call().await.or_call(unread)?;
            if shares.is_zero() {
                continue;
            }
            let tokens = staking.tokensFor(id, shares).call().await.or_call(unread)?;
            let utilisation_bp = contract.utilisationOf(id).call().await.or_call(unread)?.saturating_to();
            let committed_until = contract.committedUntil(id).call().await.or_call(unread)?.saturating_to();
            let commitment = Commitment { threshold_bp, until: committed_until };
            delegations.push(Delegation {
                provider: provider.id,
                tokens: tokens.into(),
                utilisation_bp,
                committed_until,
                reclaimable: commitment.has_ended(utilisation_bp, now),
            });
        }
        let unbonding = self.pools().unbonding_requests(chain, self.contract).await?;
        Ok(Delegations { foundation, threshold_bp, delegations, unbonding, now })
    }

    /// SPON as the market's payment token.
    pub fn spon(&self) -> &Token {
        &self.spon
    }

    fn chain(&self) -> &Chain {
        self.client.chain()
    }

    fn pools(&self) -> StakingPools {
        StakingPools::of_providers(self.chain())
    }
}

/// The foundation's promise to leave a delegation with a provider.
struct Commitment {
    /// The utilisation at which the provider needs no more help.
    threshold_bp: u64,
    /// Unix seconds at which the promise ends in any case.
    until: u64,
}

impl Commitment {
    fn has_ended(&self, utilisation_bp: u64, now: u64) -> bool {
        utilisation_bp >= self.threshold_bp || now >= self.until
    }
}
