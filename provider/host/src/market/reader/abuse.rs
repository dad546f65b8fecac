//! Reads that answering abuse needs: who a tenant is, and what it costs to give up a lease.

use alloy::primitives::{Address, U256};
use iono_bindings::{IEscrow, IPaymentTokens, ISpendingKey, ISpendingKeys, view_many};
use iono_primitives::WalletId;

use super::{ChainReader, ReadError};

/// The number of SPON among the payment tokens.
const SPON: U256 = U256::ZERO;

impl ChainReader {
    /// The owner of an escrow account. If a spending key holds the account, it is the owner of that key. It is never the
    /// key's signer, since an owner can name anybody as that.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn tenant_of(&self, wallet: WalletId) -> Result<Address, ReadError> {
        let escrow = IEscrow::new(self.address_book.escrow, &self.provider);
        let holder = async { Ok(escrow.ownerOf(wallet.into()).block(self.block_id()).call().await?) };
        let (holder, key) = tokio::try_join!(holder, self.key_of(wallet))?;
        if key != Some(holder) {
            return Ok(holder);
        }
        let key = ISpendingKey::new(holder, &self.provider);
        Ok(key.info().block(self.block_id()).call().await?.owner)
    }

    /// The spending key that has created an escrow account.
    async fn key_of(&self, wallet: WalletId) -> Result<Option<Address>, ReadError> {
        let Some(contract) = self.address_book.spending_keys() else { return Ok(None) };
        let call = ISpendingKeys::keyOfCall { wallet: wallet.into() };
        // A market that has not added the contract gives no answer.
        let mut answers = view_many(&self.provider, contract, &[call], self.block_id()).await?;
        Ok(answers.pop().flatten().filter(|key| !key.is_zero()))
    }

    /// The most stake that giving up a lease costs, in the smallest unit of SPON. The lease began at `start`, in unix
    /// seconds.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn close_penalty(&self, start: u64) -> Result<U256, ReadError> {
        let tokens = IPaymentTokens::new(self.address_book.payment_tokens, &self.provider);
        let cents = match tokens.missPenaltyAt(U256::from(start)).block(self.block_id()).call().await {
            Ok(cents) => cents,
            // Earlier markets know only the present penalty.
            Err(error) if iono_bindings::revert_from_call(&error).is_some() => {
                U256::from(self.terms().await?.miss_penalty)
            }
            Err(error) => return Err(error.into()),
        };
        Ok(tokens.unitsFor(SPON, cents).block(self.block_id()).call().await?)
    }
}
