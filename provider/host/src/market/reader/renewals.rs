//! Reads of spending keys, and of the marks by which they renew their leases.
//!
//! A spending key is a contract that rents within a daily limit from an escrow account of its own, here called a
//! wallet. A lease is "marked" when a renewal with a period is set for it, by which the lease is extended again and
//! again.

use alloy::primitives::Address;
use alloy::providers::Provider as _;
use alloy::sol_types::SolCall;
use iono_bindings::{ISpendingKeys, RenewalInfo, view_many};
use iono_primitives::{LeaseId, WalletId};

use super::{ChainReader, ReadError};

impl ChainReader {
    /// The address of `SpendingKeys`; `None` while the market has not added it.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn spending_keys(&self) -> Result<Option<Address>, ReadError> {
        let Some(address) = self.address_book.spending_keys() else { return Ok(None) };
        let code = self.provider.get_code_at(address).block_id(self.block_id()).await?;
        Ok((!code.is_empty()).then_some(address))
    }

    /// For each wallet, whether a spending key has created it. That never changes.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn have_keys(&self, contract: Address, wallets: &[WalletId]) -> Result<Vec<bool>, ReadError> {
        let calls: Vec<_> =
            wallets.iter().map(|wallet| ISpendingKeys::keyOfCall { wallet: (*wallet).into() }).collect();
        let keys = self.call_all(contract, &calls).await?;
        Ok(keys.iter().map(|key| !key.is_zero()).collect())
    }

    /// The renewal of each lease. It is all zero for a lease that is not marked.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn renewals(
        &self,
        contract: Address,
        leases: &[LeaseId],
    ) -> Result<Vec<RenewalInfo>, ReadError> {
        let calls: Vec<_> =
            leases.iter().map(|lease| ISpendingKeys::renewalOfCall { lease: (*lease).into() }).collect();
        self.call_all(contract, &calls).await
    }

    /// Makes the calls in as few requests as possible. They cannot revert, unless a re-org has removed the contract.
    async fn call_all<C: SolCall>(
        &self,
        contract: Address,
        calls: &[C],
    ) -> Result<Vec<C::Return>, ReadError> {
        let results = view_many(&self.provider, contract, calls, self.block_id()).await?;
        let results: Option<Vec<_>> = results.into_iter().collect();
        results.ok_or_else(|| ReadError::Contract("SpendingKeys does not answer".to_owned()))
    }
}
