//! Links and sites. Each has a copy of its own: an internal object, in slices that no other object uses.

mod copy;
pub(crate) mod domains;
pub(crate) mod links;
pub(crate) mod sites;

use iono_client::{Error, ErrorKind, Result};
use iono_sharing::{Origins, Overview};
use iono_vault::{Change, FormatError, ObjectName};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use self::domains::{DnsRecord, DomainInfo, DomainState};
pub use self::links::{FolderLink, LinkInfo, LinkTerms, Source};
pub use self::sites::{Published, SiteInfo, SiteState};
use crate::vault::Vault;

/// Removes the copies of links that have ended, and gives the indexer the sites and domains that it lacks.
pub(crate) async fn recover(vault: &Vault, note: &(dyn Fn(&str) + Sync)) -> Result<()> {
    if !vault.list_all(links::COPIES).await?.is_empty() {
        links::remove_ended(vault).await?;
    }
    sites::restore(vault, note).await?;
    domains::restore(vault, note).await
}

/// Asks the indexer for the vault's links and sites.
async fn overview(vault: &Vault) -> Result<Overview> {
    vault.indexer().get("/sharing").await.map_err(|refusal| vault.terms.indexer_failure(refusal))
}

async fn post_to_indexer<T: DeserializeOwned>(vault: &Vault, path: &str, body: &impl Serialize) -> Result<T> {
    vault.indexer().post(path, body).await.map_err(|refusal| vault.terms.indexer_failure(refusal))
}

async fn remove_copies(vault: &Vault, names: Vec<ObjectName>) -> Result<()> {
    if names.is_empty() {
        return Ok(());
    }
    let changes: Vec<Change> = names.into_iter().map(Change::Delete).collect();
    vault.commit(&[], &changes).await
}

fn require_origins(overview: &Overview) -> Result<&Origins> {
    overview.origins.as_ref().ok_or_else(|| {
        Error::new(ErrorKind::Provider, "the vault's indexer serves no links or sites")
            .hint("its operator turns that on with the table [sharing]")
    })
}

fn usage_error(why: FormatError) -> Error {
    Error::new(ErrorKind::Usage, why).hint("nothing was sent")
}
