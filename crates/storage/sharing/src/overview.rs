//! What an indexer tells an owner.

use alloy::primitives::Bytes;
use serde::{Deserialize, Serialize};
use url::Url;

use crate::id::Id;
use crate::site::SiteName;

/// A vault's links and sites.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Overview {
    /// `None` if the indexer serves neither.
    pub origins: Option<Origins>,
    /// All that have a copy, and those that ended lately; the oldest first.
    pub links: Vec<LinkStatus>,
    /// By name.
    pub sites: Vec<SiteStatus>,
}

/// Where an indexer serves.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Origins {
    /// Of all links.
    pub links: Url,
    /// Each site is a subdomain of it.
    pub sites: Url,
}

impl Origins {
    /// The URL of the site with this label.
    #[must_use]
    pub fn site(&self, label: &str) -> String {
        self.sites.origin().ascii_serialization().replacen("://", &format!("://{label}."), 1) + "/"
    }
}

/// A link.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct LinkStatus {
    /// Its name in URLs.
    pub id: Id,
    /// As the owner gave it.
    pub header: Bytes,
    /// As the owner gave it.
    pub sealed_key: Bytes,
    /// Whether it works.
    pub state: LinkState,
    /// How often it can be claimed.
    pub downloads: u32,
    /// How often it was.
    pub claimed: u32,
    /// Unix seconds.
    pub expires: u64,
}

/// Only an open link can be claimed, and none becomes open again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkState {
    /// It has downloads left.
    Open,
    /// All downloads are claimed, and one is not finished.
    Claimed,
    /// All downloads are over.
    Used,
    /// Its time ended first.
    Expired,
    /// Its owner ended it.
    Revoked,
    /// The indexer's operator ended it.
    Removed,
}

impl LinkState {
    /// Whether somebody may still read the copy.
    #[must_use]
    pub fn needs_copy(self) -> bool {
        matches!(self, Self::Open | Self::Claimed)
    }
}

/// A site.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SiteStatus {
    /// Within its vault.
    pub name: SiteName,
    /// The one that is served.
    pub version: u64,
    /// Bytes that it may serve in a day.
    pub daily_traffic: u64,
    /// Bytes since midnight, UTC.
    pub traffic_today: u64,
    /// The indexer's operator took it down.
    pub is_removed: bool,
}
