//! Finds a vault from the wallet's key alone: first its fund, then its holders, then its journal.

use std::path::PathBuf;
use std::sync::Arc;

use alloy::primitives::{B256, keccak256};
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, PrivateKeySigner, Result};
use iono_storage_api::{Dialer, FundView, Market};
use iono_usage::{UsageBook, fund_id};
use iono_vault::{SignedDescriptor, VaultKeys};

use crate::history::History;
use crate::holders::Holders;
use crate::index::Index;
use crate::journal::{Journal, Synced};

/// Says which vault is meant, and whose it is.
#[derive(Clone)]
pub struct Access {
    /// The market, with the wallet's account.
    pub client: Client,
    /// The key from which the vault's keys follow.
    pub wallet: PrivateKeySigner,
    /// The vault's name, since a wallet can have several vaults.
    pub name: String,
    /// The folder that has the caches of vaults.
    pub folder: PathBuf,
    /// The size of the slices that large objects are cut into, from 2 to 16.
    pub slice_mib: u8,
}

/// What the chain and the holders have of a vault, which may be nothing but its fund yet.
pub(crate) struct Found {
    pub(crate) journal: Journal,
    pub(crate) fund: FundView,
    pub(crate) synced: Synced,
    /// The newest descriptor that the owner has signed.
    pub(crate) signed: Option<SignedDescriptor>,
}

/// A dialer that proves the vault's key. Unlike a daemon, an owner may reach holders at private addresses.
pub(crate) fn dialer(keys: &VaultKeys) -> Result<Dialer> {
    Ok(Dialer::new(&keys.signing, true)?)
}

impl Access {
    /// The salt of the vault's fund, by which the fund is found again.
    pub(crate) fn salt(&self) -> B256 {
        keccak256(["ionosphere vault ", &self.name].concat())
    }

    pub(crate) fn keys(&self, id: B256) -> Result<VaultKeys> {
        let market = Market::of(&self.client)?;
        Ok(VaultKeys::derive(&self.wallet, market.book, id, self.salt()))
    }

    /// The id of the vault's fund, in whichever token. It is also the vault's id.
    pub(crate) async fn find_fund(&self) -> Result<Option<B256>> {
        let owner = self.wallet.address();
        let tokens = self.client.tokens().await?;
        let possible: Vec<B256> =
            tokens.0.iter().map(|token| fund_id(owner, token.id, self.salt())).collect();
        let funds = UsageBook::of(&self.client)?.funds_of(owner).await?;
        Ok(funds.into_iter().find(|id| possible.contains(id)))
    }

    pub(crate) async fn existing_fund(&self) -> Result<B256> {
        self.find_fund().await?.ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("{} has no vault `{}`", self.wallet.address(), self.name))
                .hint("`iono storage init` creates one")
        })
    }

    pub(crate) fn cache_folder(&self, id: B256) -> Result<PathBuf> {
        // The key differs between chains, and the id does not.
        let key = self.keys(id)?.signing.public();
        Ok(self.folder.join(format!("{:x}", key.0)))
    }

    /// Reads the fund, and brings the cache up to the holders' journal.
    pub(crate) async fn find(&self, id: B256) -> Result<Found> {
        let market = Market::of(&self.client)?;
        let keys = Arc::new(self.keys(id)?);
        let cache = self.cache_folder(id)?;
        let fund = market.fund(id).await?;
        iono_client::files::private_dir(&cache)?;
        let index = Index::open(&cache, Arc::clone(&keys)).await.or_hint(
            ErrorKind::Setup,
            format_args!("cannot open the cache in {}", cache.display()),
            "`iono storage recover` builds it anew",
        )?;
        let holders = Holders::new(id, dialer(&keys)?, market);
        holders.follow(&fund);
        let journal = Journal::new(index, holders, History::beside(&cache));
        let synced = journal.sync().await?;
        let signed = synced.newest_descriptor(&journal.holders, &fund);
        Ok(Found { journal, fund, synced, signed })
    }
}
