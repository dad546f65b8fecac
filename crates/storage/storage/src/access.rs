//! Finds a vault from the wallet's key or a credential alone: first its fund, then its holders, then its journal.
//!
//! The fund is the money that is set aside for the vault in the contract `UsageBook`, and its id is the vault's id. The
//! fund has a payment channel to each holder's provider, so the chain tells who holds the vault. Its manager is the
//! vault's indexer. A credential has the keys of one vault, without the wallet's key.

use std::path::PathBuf;
use std::sync::Arc;

use alloy_primitives::{Address, B256};
use futures::FutureExt as _;
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, PrivateKeySigner, Result};
use iono_storage_api::{Dialer, FundView, Market};
use iono_usage::{UsageBook, fund_id};
use iono_vault::{SignedDescriptor, SigningKey, VaultKeys, VaultSecrets, owners_reader};

use crate::credential::{Credential, Record};
use crate::history::History;
use crate::holders::Holders;
use crate::index::Index;
use crate::journal::{Journal, Pulling, Synced};
use crate::naming::{abbreviates, salt_of};

/// Says which vault is meant, and whose it is.
#[derive(Clone)]
pub struct Access {
    /// The market, with the wallet's account.
    pub client: Client,
    /// The key from which the vault's keys follow.
    pub wallet: PrivateKeySigner,
    /// The vault's name, since a wallet can have several vaults. If none has this name, it can be the id of a vault's
    /// fund, or eight or more of its first digits.
    pub name: String,
    /// The folder that has the caches of vaults.
    pub folder: PathBuf,
    /// The size of the slices that large objects are cut into, from 2 to 16 MiB.
    pub slice_mib: u8,
}

/// Opens one vault without the wallet's key.
#[derive(Clone)]
pub struct CredentialAccess {
    /// The market. It needs no account.
    pub client: Client,
    /// The vault's credential, which comes from [`Access::credential`].
    pub credential: Credential,
    /// The folder that has the caches of vaults.
    pub folder: PathBuf,
    /// The size of the slices that large objects are cut into, from 2 to 16 MiB.
    pub slice_mib: u8,
}

/// What the chain and the holders have of a vault, which may be nothing but its fund yet.
pub(crate) struct Found {
    pub(crate) journal: Journal,
    pub(crate) fund: FundView,
    pub(crate) synced: Synced,
    /// The newest descriptor (the vault's settings) that the owner has signed.
    pub(crate) signed: Option<SignedDescriptor>,
}

/// A dialer that proves this key. Unlike a daemon, an owner may reach holders at private addresses.
pub(crate) fn dialer(identity: &SigningKey) -> Result<Dialer> {
    Ok(Dialer::new(identity, true)?)
}

/// Whether a fund looks like that of a vault. The chain does not say what a fund is for. A vault's fund has a manager
/// until it is closed, and channels to several holders. That of a VPN pass has no manager, and one channel.
pub(crate) fn may_be_vault(view: &FundView) -> bool {
    !view.fund.settings.manager.is_zero() || view.all_providers().len() > 1
}

impl Access {
    /// Looks up the vault's fund. The result is for this machine; give others only [`Access::credential`].
    pub async fn resolve(&self) -> Result<CredentialAccess> {
        let fund = self.existing_fund().await?;
        self.of_fund(fund).await
    }

    /// Whether an account has ever created a vault of this name. The chain tells that without its key.
    pub async fn exists_for(&self, owner: Address) -> Result<bool> {
        let possible = self.possible_funds(owner).await?;
        let funds = UsageBook::of(&self.client)?.funds_of(owner).await?;
        Ok(funds.iter().any(|id| possible.contains(id)))
    }

    /// The salt of the fund, if the vault is named by its name.
    pub(crate) fn salt(&self) -> B256 {
        salt_of(&self.name)
    }

    pub(crate) fn keys(&self, id: B256, salt: B256) -> Result<VaultKeys> {
        let market = Market::of(&self.client)?;
        Ok(VaultKeys::derive(&self.wallet, market.book, id, salt))
    }

    /// The id of the vault's fund, in whichever token. It is also the vault's id.
    pub(crate) async fn find_fund(&self) -> Result<Option<B256>> {
        let owner = self.wallet.address();
        let possible = self.possible_funds(owner).await?;
        let book = UsageBook::of(&self.client)?;
        let funds = book.funds_of(owner).await?;
        if let Some(named) = funds.iter().find(|id| possible.contains(id)) {
            return Ok(Some(*named));
        }
        if !funds.iter().any(|id| abbreviates(&self.name, *id)) {
            return Ok(None);
        }
        // This refuses digits with which several funds begin.
        let id = book.find(&self.name).await?;
        let view = Market::of(&self.client)?.fund(id).await?;
        Ok(may_be_vault(&view).then_some(id))
    }

    /// The ids that the fund of this owner's vault would have, one for each token.
    async fn possible_funds(&self, owner: Address) -> Result<Vec<B256>> {
        let tokens = self.client.tokens().await?;
        Ok(tokens.0.iter().map(|token| fund_id(owner, token.id, self.salt())).collect())
    }

    async fn existing_fund(&self) -> Result<B256> {
        self.find_fund().await?.ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("{} has no vault `{}`", self.wallet.address(), self.name))
                .hint("`iono storage vaults` lists its vaults, and `iono storage init` creates one")
        })
    }

    /// Reads the fund, and brings the cache up to the holders' journal.
    pub(crate) async fn find(&self, id: B256) -> Result<Found> {
        let access = self.of_fund(id).await?;
        access.find(Pulling::NewCommits, &access.keys().signing).boxed().await
    }

    async fn of_fund(&self, fund: B256) -> Result<CredentialAccess> {
        let book = Market::of(&self.client)?.book;
        let salt = UsageBook::of(&self.client)?.fund(fund).await?.salt;
        let secrets = VaultSecrets::derive(&self.wallet, book, fund, salt);
        let owners_reader = Some(Arc::new(owners_reader(&self.wallet, &secrets.keys())));
        Ok(CredentialAccess {
            client: self.client.clone(),
            credential: Credential { record: Record { book, fund, salt, secrets }, owners_reader },
            folder: self.folder.clone(),
            slice_mib: self.slice_mib,
        })
    }
}

impl CredentialAccess {
    pub(crate) fn keys(&self) -> VaultKeys {
        self.credential.record.secrets.keys()
    }

    /// Fails on another market than the credential's.
    pub(crate) fn market(&self) -> Result<Market> {
        let market = Market::of(&self.client)?;
        let (chain_id, book) = self.credential.record.book;
        if market.book != (chain_id, book) {
            let why = format!(
                "the credential is for another market: that of chain {chain_id} with the usage book {book}"
            );
            return Err(Error::new(ErrorKind::Setup, why).hint("name that market with `iono init`"));
        }
        Ok(market)
    }

    pub(crate) fn cache_folder(&self, keys: &VaultKeys) -> PathBuf {
        // The folder is named by the vault's public key, since vaults on two chains can have the same id but not that
        // key.
        self.folder.join(format!("{:x}", keys.signing.public().0))
    }

    /// Reads the fund, and asks the holders. Its connections prove the key `identity`.
    pub(crate) async fn find(&self, pulling: Pulling, identity: &SigningKey) -> Result<Found> {
        let id = self.credential.vault();
        let market = self.market()?;
        let fund = market.fund(id).await?;
        let keys = Arc::new(self.keys());
        let cache = self.cache_folder(&keys);
        iono_private_files::private_dir(&cache)?;
        let index = Index::open(&cache, Arc::clone(&keys)).await.or_hint(
            ErrorKind::Setup,
            format_args!("cannot open the cache in {}", cache.display()),
            "wait if another command is still filling it; otherwise `iono storage recover` builds it anew",
        )?;
        let holders = Holders::new(id, dialer(identity)?, market);
        holders.follow(&fund);
        let journal = Journal::new(index, holders, History::beside(&cache), pulling);
        let synced = journal.sync().await?;
        let signed = synced.newest_descriptor(&journal.holders, &fund);
        Ok(Found { journal, fund, synced, signed })
    }
}
