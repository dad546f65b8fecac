//! Stake that judges have seized, and its refunds after a vote gave it back (SP-51).
//!
//! A *seizure* is stake that a judge has slashed from a provider's pool. The contract `Arbiter` holds it for a time
//! before it is *released*. Until then governance can *give it back*, and each staker then claims its own part.

use std::collections::BTreeSet;

use alloy::primitives::{Address, U256};
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use iono_bindings::IArbiter::{self, Seized, SeizureReleased, SeizuresGivenBack};
use iono_bindings::IERC20;
use iono_bindings::IFoundationDelegation::forwardRewardsCall;
use iono_bindings::IStakingManager::UnbondingStarted;
use iono_error::{Error, ErrorKind, Result};
use iono_reader::chain::{CONCURRENT_READS, CallContext as _, Chain};
use iono_reader::spon::Spon;
use iono_transactor::Transactor;
use iono_transactor::tx::{Step, StepReceipt};
use serde::Serialize;

use crate::staking::StakingPools;

/// Seized stake that was not released yet.
#[derive(Debug, Clone, Serialize)]
pub struct HeldStake {
    /// The seizure's number.
    pub seizure: u64,
    /// The provider that lost it.
    pub provider: u32,
    /// The judge that took it.
    pub judge: Address,
    /// What is left of the stake.
    pub tokens: Spon,
    /// Unix seconds from which the stake can be released.
    pub release_at: u64,
    /// Whether the stakers can claim the seized stake back.
    pub given_back: bool,
}

/// Refunds that were paid.
#[derive(Debug, Clone, Serialize)]
pub struct StakeRefunded {
    /// The sum of the refunds.
    pub refunded: Spon,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// All seized stake that was not released yet, the oldest first.
pub async fn held(chain: &Chain) -> Result<Vec<HeldStake>> {
    let arbiter = chain.arbiter()?;
    // Only checks that the market's contracts have seizures at all.
    arbiter.seizureCount().call().await.or_lacking("list of seized stake")?;
    let released = chain.all_events::<SeizureReleased>(*arbiter.address(), [None; 3]).await?;
    let released: BTreeSet<U256> = released.iter().map(|(event, _)| event.seizure).collect();
    let seized = chain.all_events::<Seized>(*arbiter.address(), [None; 3]).await?;
    let read = async |seizure: U256| {
        let now = arbiter.seizureOf(seizure).call().await.or_call("cannot read a seizure")?;
        Ok(HeldStake {
            seizure: seizure.saturating_to(),
            provider: now.provider.saturating_to(),
            judge: now.judge,
            tokens: now.tokens.into(),
            release_at: now.releaseAt.saturating_to(),
            given_back: now.givenBack,
        })
    };
    let open = seized.iter().map(|(event, _)| event.seizure).filter(|seizure| !released.contains(seizure));
    stream::iter(open.collect::<Vec<_>>()).map(read).buffered(CONCURRENT_READS).try_collect().await
}

/// Claims what the account lost in all seizures that were given back. The foundation claims for its delegations too.
pub async fn claim_refunds(transactor: &Transactor) -> Result<StakeRefunded> {
    let chain = transactor.chain();
    let sender = transactor.sender().await?;
    let staker = sender.address();
    let mut steps = refund_steps(chain, staker).await?;
    steps.extend(foundations_refund_steps(chain, staker).await?);
    if steps.is_empty() {
        return Err(Error::new(ErrorKind::NotFound, format!("no refund waits for {staker}"))
            .hint("`iono admin judge seizures` shows what a vote has given back"));
    }
    let transactions = sender.send_each(steps).await?;
    sender.finish()?;
    let paid = transactions.iter().filter_map(StepReceipt::event::<IArbiter::StakeRefunded>);
    Ok(StakeRefunded { refunded: paid.map(|event| event.tokens).sum::<U256>().into(), transactions })
}

/// The claims that would pay a staker something.
async fn refund_steps(chain: &Chain, staker: Address) -> Result<Vec<Step>> {
    let arbiter = chain.arbiter()?;
    let by_staker = [None, Some(staker.into_word()), None];
    let unbonding = chain.all_events::<UnbondingStarted>(chain.book.staking_manager, by_staker).await?;
    let mut steps = Vec::new();
    for Seized { seizure, provider, .. } in given_back_to(chain, staker).await? {
        // The contract has to be told the staker's unbonding requests in order to refund their part too.
        let own = unbonding.iter().filter(|(event, _)| event.provider == provider);
        let requests = own.map(|(event, _)| event.request).collect();
        let call = IArbiter::claimRefundCall { seizure, staker, requests };
        let left = arbiter.seizureOf(seizure).call().await.or_call("cannot read a seizure")?.tokens;
        if !left.is_zero()
            && !arbiter.call_builder(&call).call().await.or_call("cannot read a refund")?.is_zero()
        {
            let doing = format!("claim the refund of seizure {seizure}");
            steps.push(Step::new("claim_refund", doing, *arbiter.address(), &call));
        }
    }
    Ok(steps)
}

/// A contract holds the foundation's delegations. So it gets their refunds, and has to pass them on.
async fn foundations_refund_steps(chain: &Chain, account: Address) -> Result<Vec<Step>> {
    let Ok(contract) = chain.foundation() else { return Ok(Vec::new()) };
    if contract.foundation().call().await.or_call("cannot read the foundation")? != account {
        return Ok(Vec::new());
    }
    let holder = *contract.address();
    let mut steps = refund_steps(chain, holder).await?;
    // An interrupted run may have claimed without passing on.
    let spon = IERC20::new(chain.book.spon, &chain.rpc);
    let waiting = spon.balanceOf(holder).call().await.or_call("cannot read the foundation's refunds")?;
    if !steps.is_empty() || !waiting.is_zero() {
        steps.push(Step::new("forward_rewards", "pay the foundation", holder, &forwardRewardsCall {}));
    }
    Ok(steps)
}

/// Seizures that were given back, of the providers with which the account has staked.
async fn given_back_to(chain: &Chain, staker: Address) -> Result<Vec<Seized>> {
    let arbiter = *chain.arbiter()?.address();
    let ranges = chain.all_events::<SeizuresGivenBack>(arbiter, [None; 3]).await?;
    let is_given_back =
        |seizure| ranges.iter().any(|(range, _)| (range.first..=range.last).contains(&seizure));
    let mut found = Vec::new();
    for provider in StakingPools::of_providers(chain).joined_by(chain, staker).await? {
        let seized = chain.all_events::<Seized>(arbiter, [None, Some(provider.into()), None]).await?;
        found.extend(seized.into_iter().map(|(event, _)| event).filter(|event| is_given_back(event.seizure)));
    }
    Ok(found)
}
