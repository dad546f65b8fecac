//! Reads of providers: their records, stakes and earnings.

use alloy::primitives::{Address, B256, U256};
use alloy::providers::DynProvider;
use iono_bindings::{IEscrow, IProviderRegistry, IStakingManager, ProfileWord, ProviderRecord, view_many};
use iono_primitives::{ProviderId, TokenId};

use super::{ChainReader, ReadError};

impl ChainReader {
    fn registry(&self) -> IProviderRegistry::IProviderRegistryInstance<&DynProvider> {
        IProviderRegistry::new(self.address_book.provider_registry, &self.provider)
    }

    fn escrow(&self) -> IEscrow::IEscrowInstance<&DynProvider> {
        IEscrow::new(self.address_book.escrow, &self.provider)
    }

    /// The profile of the provider with this hot key; its id is 0 if there is none.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn profile_of(&self, hot_key: Address) -> Result<ProfileWord, ReadError> {
        Ok(ProfileWord::read([self.registry().profileOf(hot_key).block(self.block_id()).call().await?]))
    }

    /// The profile of a provider.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn profile(&self, provider: ProviderId) -> Result<ProfileWord, ReadError> {
        self.profile_of(self.record(provider).await?.hotKey).await
    }

    /// The provider that was registered last.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn newest_provider(&self) -> Result<ProviderId, ReadError> {
        Ok(ProviderId(self.registry().providerCount().block(self.block_id()).call().await?.saturating_to()))
    }

    /// The block of a provider's proposal; `None` on a market that does not store it.
    pub(crate) async fn first_block_of(&self, provider: ProviderId) -> Result<Option<u64>, ReadError> {
        let call = [IProviderRegistry::firstBlockOfCall { provider: provider.into() }];
        let mut answers =
            view_many(&self.provider, self.address_book.provider_registry, &call, self.block_id()).await?;
        Ok(answers.pop().flatten().map(|block| block.saturating_to()))
    }

    /// The owner of a provider, who holds its stake and account.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn owner_of(&self, provider: ProviderId) -> Result<Address, ReadError> {
        Ok(self.registry().ownerOf(provider.into()).block(self.block_id()).call().await?)
    }

    /// The provider's record in the registry.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn record(&self, provider: ProviderId) -> Result<ProviderRecord, ReadError> {
        Ok(self.registry().record(provider.into()).block(self.block_id()).call().await?)
    }

    /// The payment tokens that a provider's record accepts.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn accepted_tokens(&self, provider: ProviderId) -> Result<Vec<TokenId>, ReadError> {
        let mask = self.record(provider).await?.tokens;
        Ok(self.token_ids().await?.into_iter().filter(|token| mask.bit(usize::from(token.0))).collect())
    }

    /// The present and the next TLS pin of a provider.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn pins(&self, provider: ProviderId) -> Result<(B256, B256), ReadError> {
        let next = self.registry().nextPin(provider.into()).block(self.block_id()).call().await?;
        Ok((self.record(provider).await?.pin, next))
    }

    /// Own stake, counted stake and required stake of the tier, in SPON wei.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn stake_of(&self, provider: ProviderId, tier: u8) -> Result<(U256, U256, U256), ReadError> {
        let manager = IStakingManager::new(self.address_book.staking_manager, &self.provider);
        let stake = manager.stakeOf(provider.into()).block(self.block_id()).call().await?;
        let wanted = manager.tierStake(U256::from(tier)).block(self.block_id()).call().await?;
        Ok((stake.own, stake.counted, wanted))
    }

    /// Slash marks of a provider that have not expired. In contracts of the first release they never expire.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn slash_marks(&self, provider: ProviderId, profile: &ProfileWord) -> Result<u8, ReadError> {
        if profile.slashes == 0 || !self.address_book.has_market_lens() {
            return Ok(profile.slashes);
        }
        let manager = IStakingManager::new(self.address_book.staking_manager, &self.provider);
        Ok(manager.marksOf(provider.into()).block(self.block_id()).call().await?.saturating_to())
    }

    /// A provider's balance in the escrow, in the token's smallest unit, before the fee.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn ledger_of(&self, provider: ProviderId, token: TokenId) -> Result<U256, ReadError> {
        Ok(self.escrow().ledgerOf(provider.into(), token.into()).block(self.block_id()).call().await?.net)
    }

    /// The address that receives a provider's cash-outs, and its own account.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn payout_of(&self, provider: ProviderId) -> Result<(Address, Address), ReadError> {
        let payout = self.escrow().payoutOf(provider.into()).block(self.block_id()).call().await?;
        Ok((payout, self.registry().accountOf(provider.into()).block(self.block_id()).call().await?))
    }
}
