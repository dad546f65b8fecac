//! Links and sites: their records, the indexer's public server, and the download of a link. `docs/sharing.md` is the
//! manual. Owners create them with `iono-storage`.

mod columns;
mod content;
mod download;
mod failure;
mod id;
mod link;
mod link_routes;
mod link_store;
mod overview;
mod response;
mod server;
mod service;
mod settings;
mod site;
mod site_routes;
mod site_store;
mod traffic;

pub use self::content::Content;
pub use self::download::{Downloaded, download};
pub use self::id::Id;
pub use self::link::{Header, Link, LinkKey, LinkUrl};
pub use self::link_store::remove_all_links;
pub use self::overview::{LinkState, LinkStatus, Origins, Overview, SiteStatus};
pub use self::response::{Wanted, parse_range};
pub use self::service::{Removed, SCHEMA, Sharing, Slices, remove_reported};
pub use self::settings::Settings;
pub use self::site::{Site, SiteFile, SiteName, is_site_path};
