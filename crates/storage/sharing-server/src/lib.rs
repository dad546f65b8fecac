//! The indexer's side of links and sites: their tables, and the public server that visitors reach.
//!
//! An indexer creates one [`Sharing`], passes its owners' requests to it, and runs [`Sharing::serve`] and
//! [`Sharing::sweep`]. [`Domains`] adds the own domains of sites, with HTTPS.
//! The records are those of `iono-sharing`. `docs/guides/sharing.md` is the manual.

mod columns;
mod domain_store;
mod domains;
mod encoding;
mod failure;
mod link_routes;
mod link_state;
mod link_store;
mod range;
mod response;
mod server;
mod service;
mod settings;
mod site_cache;
mod site_file;
mod site_routes;
mod site_store;
mod takedown;
mod traffic;

pub use self::domain_store::DOMAINS_SCHEMA;
pub use self::domains::Domains;
pub use self::link_store::remove_all_links;
pub use self::range::{Wanted, parse_range};
pub use self::service::{SCHEMA, Sharing, Slices};
pub use self::settings::{DomainSettings, Settings};
pub use self::takedown::{Removed, remove_reported};
