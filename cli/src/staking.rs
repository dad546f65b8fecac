//! Staking pools of providers and of operators: shares and unbonding requests (SP-3, SP-4, SP-15).

use std::collections::BTreeSet;

use alloy::primitives::{Address, U256};
use alloy::providers::DynProvider;
use iono_bindings::IStakingManager;

use crate::chain::{CallContext, Chain};
use crate::error::Result;
use crate::time;

/// Minimum number of accepted shares, in thousandths of the current rate: the pool may earn or be slashed before
/// the transaction is mined.
const MIN_SHARES_PERMILLE: u64 = 990;

/// The staking pools of providers or of operators; each kind has its own contract.
#[derive(Clone)]
pub(crate) struct StakingPools {
    pub(crate) staking: IStakingManager::IStakingManagerInstance<DynProvider>,
    /// `provider` or `operator`, for messages and as a key in JSON.
    pub(crate) owner_kind: &'static str,
    /// The command that shows the user's stakes.
    pub(crate) show_command: &'static str,
}

/// An unbonding request that was not withdrawn yet.
pub(crate) struct UnbondingRequest {
    pub(crate) id: u64,
    pub(crate) provider: u32,
    /// The provider that receives it; 0 when the staker does.
    pub(crate) target: u32,
    pub(crate) tokens: U256,
    pub(crate) until: u64,
}

impl StakingPools {
    pub(crate) fn of_providers(chain: &Chain) -> Self {
        Self { staking: chain.staking(), owner_kind: "provider", show_command: "iono stake show" }
    }

    pub(crate) fn of_operators(chain: &Chain) -> Self {
        let staking = IStakingManager::new(chain.book.operator_staking, chain.rpc.clone());
        Self { staking, owner_kind: "operator", show_command: "iono operator status" }
    }

    pub(crate) fn address(&self) -> Address {
        *self.staking.address()
    }

    /// The part of a pool that counts as stake, in wei of SPON.
    pub(crate) async fn counted(&self, holder: u32) -> Result<U256> {
        let stake = self.staking.stakeOf(U256::from(holder)).call().await;
        Ok(stake.or_call("cannot read the stake")?.counted)
    }

    /// Number of shares that `tokens` are worth now.
    pub(crate) async fn shares_for(&self, holder: u32, tokens: U256) -> Result<U256> {
        let unit = U256::from(10).pow(U256::from(18));
        let worth = self.staking.tokensFor(U256::from(holder), unit).call().await;
        let worth = worth.or_call(&format!("cannot read the pool of {} {holder}", self.owner_kind))?;
        // In an empty pool one share costs one token.
        Ok(if worth.is_zero() { tokens } else { tokens * unit / worth })
    }

    /// Minimum number of shares for a delegation of `tokens`.
    pub(crate) async fn min_shares(&self, holder: u32, tokens: U256) -> Result<U256> {
        Ok(self.shares_for(holder, tokens).await? * U256::from(MIN_SHARES_PERMILLE) / U256::from(1_000))
    }

    /// The pools in which an account has or had shares.
    pub(crate) async fn joined_by(&self, chain: &Chain, account: Address) -> Result<BTreeSet<U256>> {
        let by_account = [None, Some(account.into_word()), None];
        let staked = chain.all_events::<IStakingManager::Staked>(self.address(), by_account).await?;
        let delegated = chain.all_events::<IStakingManager::Delegated>(self.address(), by_account).await?;
        Ok(staked
            .iter()
            .map(|(event, _)| event.provider)
            .chain(delegated.iter().map(|(event, _)| event.provider))
            .collect())
    }

    /// An account's unbonding requests, oldest first.
    pub(crate) async fn unbonding_requests(
        &self,
        chain: &Chain,
        account: Address,
    ) -> Result<Vec<UnbondingRequest>> {
        // Redelegations emit the same event and unbond in the same way.
        let by_account = [None, Some(account.into_word()), None];
        let started =
            chain.all_events::<IStakingManager::UnbondingStarted>(self.address(), by_account).await?;
        let mut found = Vec::new();
        for (event, _) in started {
            let now = self.staking.requestOf(event.request).call().await;
            let now = now.or_call("cannot read an unbonding request")?;
            if now.staker == account {
                found.push(UnbondingRequest {
                    id: event.request.saturating_to(),
                    provider: now.provider.saturating_to(),
                    target: now.target.saturating_to(),
                    tokens: now.tokens,
                    until: now.until.saturating_to(),
                });
            }
        }
        Ok(found)
    }

    /// The requests to withdraw: the one asked for, else all of an account that have unbonded.
    pub(crate) async fn withdrawable_requests(
        &self,
        chain: &Chain,
        account: Address,
        asked: Option<u64>,
    ) -> Result<Vec<u64>> {
        let (_, now) = chain.head().await?;
        if let Some(request) = asked {
            return Ok(vec![request]);
        }
        let all = self.unbonding_requests(chain, account).await?.into_iter();
        Ok(all.filter(|request| request.until <= now).map(|request| request.id).collect())
    }
}

impl UnbondingRequest {
    /// When it can be withdrawn: `now`, or a time such as `in 3d 4h`.
    pub(crate) fn describe_wait(&self, now: u64) -> String {
        match self.until.saturating_sub(now) {
            0 => "now".to_owned(),
            left => format!("in {}", time::format_span(left)),
        }
    }
}
