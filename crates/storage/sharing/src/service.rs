//! Links and sites within an indexer: what owners and the operator ask of it, and the deletion of copies.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::B256;
use async_trait::async_trait;
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use iono_storage_api::{Code, Refusal};
use serde::Serialize;
use sqlx::AnyPool;
use tokio::sync::Notify;
use url::Url;

use crate::content::Content;
use crate::failure::Failure;
use crate::id::Id;
use crate::link::Link;
use crate::link_store::{self, StoredLink};
use crate::overview::{LinkStatus, Origins, Overview};
use crate::settings::Settings;
use crate::site::{Site, SiteName};
use crate::site_store;
use crate::traffic::{Budget, Traffic};

/// Its tables, for SQLite and Postgres.
pub const SCHEMA: &str = include_str!("schema.sql");
const SWEEP_INTERVAL: Duration = Duration::from_secs(2);
const DELETIONS: usize = 8;

/// The slices of an indexer's vaults.
#[async_trait]
pub trait Slices: Send + Sync {
    /// A verified range.
    async fn read(&self, vault: B256, root: B256, range: Range<u32>) -> Result<Bytes, Refusal>;
    /// Has holders delete temporary slices at once. It can be repeated.
    async fn delete(&self, vault: B256, roots: &[B256]) -> Result<(), Refusal>;
}

/// The links and sites of all vaults. Callers have authenticated the vault that they name.
pub struct Sharing {
    pub(crate) database: AnyPool,
    pub(crate) settings: Option<Settings>,
    /// Begins a sweep.
    pub(crate) wake: Notify,
    traffic: Traffic,
    slices: Arc<dyn Slices>,
}

impl Sharing {
    /// Without settings it takes nothing new, and still deletes the copies of links that end.
    pub fn new(
        database: AnyPool,
        settings: Option<Settings>,
        slices: Arc<dyn Slices>,
    ) -> Result<Self, Refusal> {
        settings.as_ref().map_or(Ok(()), Settings::check).map_err(|why| Code::Invalid.because(why))?;
        Ok(Self { traffic: Traffic::new(database.clone()), database, settings, slices, wake: Notify::new() })
    }

    /// All links and sites of a vault.
    pub async fn overview(&self, vault: B256) -> Result<Overview, Refusal> {
        let mut sites = site_store::of_vault(&self.database, vault).await?;
        for site in &mut sites {
            site.traffic_today = self.traffic.spent(&Budget::daily(&site.name.label(vault), 0)).await?;
        }
        let origins = self.settings.clone().map(|own| Origins { links: own.links_url, sites: own.sites_url });
        Ok(Overview { origins, links: link_store::of_vault(&self.database, vault).await?, sites })
    }

    /// Opens a link. Repeating it changes nothing.
    pub async fn add_link(&self, vault: B256, link: &Link) -> Result<LinkStatus, Refusal> {
        self.require_server()?;
        link.check()?;
        link_store::add(&self.database, vault, link).await?;
        Ok(self.own_link(vault, link.id(vault)).await?.status())
    }

    /// Ends a link, also for downloads that have begun.
    pub async fn revoke_link(&self, vault: B256, id: Id) -> Result<(), Refusal> {
        let link = self.own_link(vault, id).await?;
        link_store::end(&self.database, id, "revoked").await?;
        if link.has_copy { self.delete_copy(link).await } else { Ok(()) }
    }

    /// Serves this version from now on, unless a later one is served.
    pub async fn publish_site(&self, vault: B256, site: &Site) -> Result<(), Refusal> {
        self.require_server()?;
        site.check()?;
        site_store::publish(&self.database, vault, site).await
    }

    /// Stops serving a site, and forgets its keys.
    pub async fn delete_site(&self, vault: B256, name: &SiteName) -> Result<(), Refusal> {
        site_store::delete(&self.database, &name.label(vault)).await
    }

    /// Deletes the copies of ended links and saves the traffic counts, again and again.
    pub async fn sweep(&self) {
        let deleting = async {
            loop {
                if let Err(refusal) = self.delete_due().await {
                    tracing::warn!(%refusal, "ended links cannot be swept");
                }
                let _ = tokio::time::timeout(SWEEP_INTERVAL, self.wake.notified()).await;
            }
        };
        let saving = async {
            loop {
                tokio::time::sleep(SWEEP_INTERVAL).await;
                if let Err(refusal) = self.traffic.save().await {
                    tracing::warn!(%refusal, "traffic counts cannot be saved");
                }
            }
        };
        tokio::join!(deleting, saving);
    }

    /// A range of the sealed bytes, at the cost of a budget and of the vault's.
    pub(crate) async fn read(
        &self,
        vault: B256,
        budget: Budget,
        content: &Content,
        range: Range<u64>,
    ) -> Result<Vec<u8>, Failure> {
        let of_vault = u64::from(self.settings.as_ref().map_or(0, |settings| settings.daily_gib)) << 30;
        let (budgets, length) =
            ([budget, Budget::daily(&vault.to_string(), of_vault)], range.end - range.start);
        // A holder sends no less than this.
        let cost = length.max(iono_vault::PROOF_BLOCK_BYTES.into());
        self.traffic.spend(&budgets, cost).await?;
        let mut sealed = Vec::with_capacity(length as usize);
        for extent in content.locate(&range) {
            match self.slices.read(vault, extent.root, extent.range).await {
                Ok(bytes) => sealed.extend_from_slice(&bytes),
                Err(refusal) => {
                    self.traffic.refund(&budgets, cost - sealed.len() as u64).await?;
                    return Err(refusal.into());
                }
            }
        }
        metrics::counter!("iono_indexer_shared_bytes_total").increment(length);
        Ok(sealed)
    }

    fn require_server(&self) -> Result<(), Refusal> {
        self.settings.as_ref().map(drop).ok_or_else(|| Code::Forbidden.because("it serves no links or sites"))
    }

    async fn own_link(&self, vault: B256, id: Id) -> Result<StoredLink, Refusal> {
        let link = link_store::find(&self.database, id).await?.filter(|link| link.vault == vault);
        link.ok_or_else(|| Code::Invalid.because(format_args!("the vault has no link {id}")))
    }

    async fn delete_due(&self) -> Result<(), Refusal> {
        let deletions: Vec<_> =
            link_store::due(&self.database).await?.into_iter().map(|link| self.delete_copy(link)).collect();
        stream::iter(deletions).buffer_unordered(DELETIONS).try_collect().await
    }

    async fn delete_copy(&self, stored: StoredLink) -> Result<(), Refusal> {
        let roots: Vec<B256> = stored.link.content.extents.iter().map(|extent| extent.root).collect();
        if let Err(refusal) = self.slices.delete(stored.vault, &roots).await {
            tracing::warn!(vault = %stored.vault, %refusal, "a link's copy cannot be deleted yet");
            return link_store::retry_later(&self.database, stored.id).await;
        }
        metrics::counter!("iono_indexer_link_deletions_total").increment(1);
        link_store::note_deleted(&self.database, &stored).await
    }
}

/// What an operator has taken down.
#[derive(Debug, Serialize)]
pub struct Removed {
    /// `link` or `site`.
    pub kind: &'static str,
    /// Whose it was.
    pub vault: B256,
}

/// Takes down the link or the site at a URL. It needs no key, and takes effect in a running indexer.
pub async fn remove_reported(database: &AnyPool, url: &Url) -> Result<Removed, Refusal> {
    // The site comes first, since it can have a file at the path of somebody else's link.
    let label = url.host_str().and_then(|host| host.split('.').next()).unwrap_or_default();
    if let Some(site) = site_store::find(database, label, [""; 3]).await? {
        site_store::remove(database, label).await?;
        return Ok(Removed { kind: "site", vault: site.vault });
    }
    let unknown = || Code::Invalid.because("this indexer has no link or site at that URL");
    let id = url.path().strip_prefix("/l/").and_then(|id| id.parse().ok()).ok_or_else(unknown)?;
    let link = link_store::find(database, id).await?.ok_or_else(unknown)?;
    link_store::end(database, id, "removed").await?;
    Ok(Removed { kind: "link", vault: link.vault })
}
