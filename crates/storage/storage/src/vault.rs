//! Opens a vault from the wallet's key.

use std::path::PathBuf;
use std::sync::Arc;

use alloy::primitives::{B256, keccak256};
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, PrivateKeySigner, Result};
use iono_storage_api::{Dialer, FundView, Indexer, Market};
use iono_usage::UsageBook;
use iono_vault::{Descriptor, MAX_PIECE_BYTES, SignedDescriptor, VaultKeys};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::history::History;
use crate::holders::Holders;
use crate::index::Index;
use crate::sync::{Synced, sync};
use crate::terms::Terms;
use crate::work::Work;

/// Which vault, and whose.
#[derive(Clone)]
pub struct Access {
    /// The market, with the wallet's account.
    pub client: Client,
    /// The key from which the vault's keys follow.
    pub wallet: PrivateKeySigner,
    /// A wallet can have several vaults.
    pub name: String,
    /// For the caches of vaults.
    pub folder: PathBuf,
    /// The size of the slices that large objects are cut into, from 2 to 16.
    pub slice_mib: u8,
}

/// An open vault. It shows the journal as of its opening, or of its last write.
pub struct Vault {
    pub(crate) id: B256,
    pub(crate) keys: Arc<VaultKeys>,
    pub(crate) terms: Mutex<Arc<Terms>>,
    /// Held while the terms are read again.
    pub(crate) reloaded_at: tokio::sync::Mutex<Instant>,
    pub(crate) writable: Mutex<Option<Vec<u32>>>,
    pub(crate) index: Index,
    pub(crate) holders: Holders,
    pub(crate) work: Work,
    pub(crate) slice_bytes: u32,
    warning: Option<String>,
}

/// What the chain and the holders have of a vault, which may be nothing yet.
pub(crate) struct Found {
    keys: Arc<VaultKeys>,
    index: Index,
    holders: Holders,
    pub(crate) fund: FundView,
    pub(crate) synced: Synced,
    /// The newest that the owner has signed.
    pub(crate) signed: Option<SignedDescriptor>,
}

impl Access {
    /// The salt of the vault's fund, by which it is found again.
    pub(crate) fn salt(&self) -> B256 {
        keccak256(["ionosphere vault ", &self.name].concat())
    }

    pub(crate) fn keys(&self, id: B256) -> Result<VaultKeys> {
        Ok(VaultKeys::derive(&self.wallet, Market::of(&self.client)?.book, id, self.salt()))
    }

    /// The id of the vault's fund, in whichever token.
    pub(crate) async fn find_fund(&self) -> Result<Option<B256>> {
        let (owner, tokens) = (self.wallet.address(), self.client.tokens().await?);
        let possible: Vec<_> =
            tokens.0.iter().map(|token| iono_usage::fund_id(owner, token.id, self.salt())).collect();
        Ok(UsageBook::of(&self.client)?.funds_of(owner).await?.into_iter().find(|id| possible.contains(id)))
    }

    pub(crate) async fn existing_fund(&self) -> Result<B256> {
        self.find_fund().await?.ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("{} has no vault `{}`", self.wallet.address(), self.name))
                .hint("`iono storage init` creates one")
        })
    }

    pub(crate) fn cache(&self, id: B256) -> Result<PathBuf> {
        // The key differs between chains, and the id does not.
        Ok(self.folder.join(format!("{:x}", self.keys(id)?.signing.public().0)))
    }

    pub(crate) async fn find(&self, id: B256) -> Result<Found> {
        let (market, keys, cache) = (Market::of(&self.client)?, Arc::new(self.keys(id)?), self.cache(id)?);
        let fund = market.fund(id).await?;
        iono_client::files::private_dir(&cache)?;
        let index = Index::open(&cache, Arc::clone(&keys)).await.or_hint(
            ErrorKind::Setup,
            format_args!("cannot open the cache in {}", cache.display()),
            "`iono storage recover` builds it anew",
        )?;
        let holders = Holders::new(id, Dialer::new(&keys.signing, true)?, market, History::beside(&cache));
        holders.follow(&fund);
        let synced = sync(&index, &holders).await?;
        let signed = synced.newest_descriptor(&holders, &fund);
        Ok(Found { keys, index, holders, fund, synced, signed })
    }
}

impl Vault {
    /// Finds the vault's fund and holders, and reads what is new in its journal.
    pub async fn open(access: &Access) -> Result<Self> {
        let id = access.existing_fund().await?;
        let Found { keys, index, holders, fund, synced, signed } = access.find(id).await?;
        let Some(signed) = signed else {
            return Err(Error::new(
                ErrorKind::Provider,
                format!("no holder of the vault answers{}", synced.reasons()),
            )
            .hint("if `iono storage init` has not finished, run it again"));
        };
        let (answered, all) = (synced.answers.len(), holders.providers(false).len());
        let warning = (answered < signed.descriptor.read_quorum(all)).then(|| {
            format!(
                "only {answered} of {all} holders answer, so the latest changes may be missing{}",
                synced.reasons()
            )
        });
        let (terms, reloaded_at) = (Terms::new(signed, fund, &holders)?.into(), Instant::now().into());
        Ok(Self {
            id,
            keys,
            terms,
            reloaded_at,
            writable: Mutex::default(),
            index,
            holders,
            work: Work::default(),
            slice_bytes: (u32::from(access.slice_mib) << 20).clamp(2 << 20, MAX_PIECE_BYTES),
            warning,
        })
    }

    /// Signs the last receipts. Call it before the program ends, or holders wait for them.
    pub async fn close(&self) {
        self.holders.send_receipts().await;
    }

    /// The indexer that works for it.
    #[must_use]
    pub fn indexer(&self) -> Indexer {
        self.terms().indexer.clone()
    }

    /// Why what it shows may be out of date.
    #[must_use]
    pub fn warning(&self) -> Option<&str> {
        self.warning.as_deref()
    }

    pub(crate) fn terms(&self) -> Arc<Terms> {
        Arc::clone(&self.terms.lock())
    }

    pub(crate) fn descriptor(&self) -> Descriptor {
        self.terms().signed.descriptor.clone()
    }
}
