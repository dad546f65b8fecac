//! Reads of payment tokens and of the market's governed terms.

use alloy::primitives::Address;
use alloy::providers::DynProvider;
use iono_bindings::price_feeds::PriceFeeds;
use iono_bindings::{IERC20, IPaymentTokens, TermsWord, TokenWord};
use iono_primitives::TokenId;

use super::{ChainReader, ReadError};
use crate::config::MAX_TOKENS;

impl ChainReader {
    fn tokens(&self) -> IPaymentTokens::IPaymentTokensInstance<&DynProvider> {
        IPaymentTokens::new(self.address_book.payment_tokens, &self.provider)
    }

    /// A payment token's word.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn token(&self, token: TokenId) -> Result<TokenWord, ReadError> {
        Ok(TokenWord::read([self.tokens().tokenWord(token.into()).block(self.block_id()).call().await?]))
    }

    /// The ids of all payment tokens, also of the disabled ones.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn token_ids(&self) -> Result<Vec<TokenId>, ReadError> {
        let count: u16 = self.tokens().tokenCount().block(self.block_id()).call().await?.saturating_to();
        Ok((0..count.min(MAX_TOKENS)).map(TokenId).collect())
    }

    /// All payment tokens' words, by id.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn all_tokens(&self) -> Result<Vec<TokenWord>, ReadError> {
        let mut words = Vec::new();
        for id in self.token_ids().await? {
            words.push(self.token(id).await?);
        }
        Ok(words)
    }

    /// The price feeds of all payment tokens and of the native token.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn price_feeds(&self) -> Result<PriceFeeds, ReadError> {
        let contract = self.address_book.payment_tokens;
        Ok(PriceFeeds::read(&self.provider, contract, MAX_TOKENS.into(), self.block_id()).await?)
    }

    /// The ERC-20 contract of a payment token.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn asset_of(&self, token: TokenId) -> Result<Address, ReadError> {
        Ok(self.tokens().assetOf(token.into()).block(self.block_id()).call().await?)
    }

    /// Symbol of a payment token; its id when the contract has none.
    pub async fn symbol(&self, token: TokenId) -> String {
        let asset = async {
            let asset = self.asset_of(token).await.ok()?;
            IERC20::new(asset, &self.provider).symbol().block(self.block_id()).call().await.ok()
        };
        asset.await.unwrap_or_else(|| format!("token {token}"))
    }

    /// The governed terms of the market.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn terms(&self) -> Result<TermsWord, ReadError> {
        Ok(TermsWord::read([self.tokens().termsWord().block(self.block_id()).call().await?]))
    }
}
