//! Helpers to stake SPON on providers and operators of a devnet.

use alloy::primitives::{Address, U256};
use alloy::signers::local::PrivateKeySigner;
use anyhow::Result;
use iono_bindings::{IERC20, IStakingManager};

use crate::Devnet;

impl Devnet {
    /// Transfers whole SPON from the administrator to the owner of a provider or operator, and stakes them. `staking`
    /// is the staking contract of providers or that of operators, and `of` the id of the provider or operator.
    ///
    /// # Errors
    /// When a transaction fails.
    pub async fn stake(&self, owner: &PrivateKeySigner, staking: Address, of: U256, spon: u64) -> Result<()> {
        let tokens = self.give_approved_spon(owner, staking, spon).await?;
        self.send(owner, staking, IStakingManager::stakeCall { provider: of, tokens }).await?;
        Ok(())
    }

    /// Transfers whole SPON from the administrator to `key` and delegates them. They count from the next era.
    ///
    /// # Errors
    /// When a transaction fails.
    pub async fn delegate(
        &self,
        key: &PrivateKeySigner,
        staking: Address,
        to: U256,
        spon: u64,
    ) -> Result<()> {
        let tokens = self.give_approved_spon(key, staking, spon).await?;
        let call = IStakingManager::delegateCall { provider: to, tokens, minShares: U256::ZERO };
        self.send(key, staking, call).await?;
        Ok(())
    }

    /// Transfers whole SPON from the administrator, and returns their amount in the smallest unit.
    ///
    /// # Errors
    /// When the transaction fails.
    pub async fn give_spon(&self, to: Address, whole: u64) -> Result<U256> {
        let amount = U256::from(whole) * U256::from(10).pow(U256::from(18));
        self.send(&self.admin(), self.book.spon, IERC20::transferCall { to, amount }).await?;
        Ok(amount)
    }

    async fn give_approved_spon(&self, to: &PrivateKeySigner, spender: Address, whole: u64) -> Result<U256> {
        let amount = self.give_spon(to.address(), whole).await?;
        self.send(to, self.book.spon, IERC20::approveCall { spender, amount }).await?;
        Ok(amount)
    }
}
