//! Links and sites: the records that owners and indexers exchange, and the download of a link.
//!
//! Owners create links and sites with `iono-storage`, and an indexer serves them with `iono-sharing-server`.
//! `docs/guides/sharing.md` is the manual.

pub mod archive;
mod content;
mod domain;
mod download;
mod id;
mod link;
mod link_key;
mod overview;
mod site;

pub use self::content::Content;
pub use self::domain::{DnsState, DomainName, DomainOverview, DomainStatus, SiteDomain};
pub use self::download::{Downloaded, download};
pub use self::id::Id;
pub use self::link::{Link, Preview};
pub use self::link_key::{Header, LinkKey, LinkUrl};
pub use self::overview::{LinkState, LinkStatus, Origins, Overview, SiteStatus};
pub use self::site::{Site, SiteFile, SiteName, is_site_path};
