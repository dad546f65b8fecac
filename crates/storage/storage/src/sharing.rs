//! Links and sites. Each has a copy of its own: an internal object, in slices that no other object uses.

mod copy;
mod links;
mod sites;

use iono_client::{Error, ErrorKind, Result};
use iono_sharing::{Origins, Overview};
use iono_vault::{Change, FormatError, ObjectName};

pub use self::links::{LinkInfo, LinkTerms, Source};
pub use self::sites::{Published, SiteInfo, SiteState};
use crate::vault::Vault;

impl Vault {
    /// Removes the copies of links that have ended, and gives the indexer the sites that it lacks.
    pub(crate) async fn recover_sharing(&self, note: &(dyn Fn(&str) + Sync)) -> Result<()> {
        if !self.list_all(links::PREFIX).await?.is_empty() {
            self.remove_ended_links().await?;
        }
        self.restore_sites(note).await
    }

    async fn overview(&self) -> Result<Overview> {
        self.indexer().get("/sharing").await.map_err(|refusal| self.indexer_failure(refusal))
    }

    async fn remove_copies(&self, names: impl IntoIterator<Item = ObjectName>) -> Result<()> {
        let changes: Vec<Change> = names.into_iter().map(Change::Delete).collect();
        if changes.is_empty() { Ok(()) } else { self.commit(&[], &changes).await }
    }
}

fn require_origins(overview: &Overview) -> Result<&Origins> {
    overview.origins.as_ref().ok_or_else(|| {
        Error::new(ErrorKind::Provider, "the vault's indexer serves no links or sites")
            .hint("its operator turns that on with the table [sharing]")
    })
}

fn usage(why: FormatError) -> Error {
    Error::new(ErrorKind::Usage, why).hint("nothing was sent")
}
