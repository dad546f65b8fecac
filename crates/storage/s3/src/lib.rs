//! Serves a vault as S3, and on loopback also by the hashes of its objects. `docs/guides/s3.md` is the manual.
//!
//! The library `s3s` parses requests and checks their signatures. The module `operations` lists the operations that
//! are served, each with the function that answers it.

mod access;
mod acl;
mod attributes;
mod body;
mod buckets;
mod checksums;
mod complete;
mod conditions;
mod cors;
mod delete;
mod errors;
mod files;
mod get;
mod headers;
mod hoisted;
mod keys;
mod lifecycle;
mod links;
mod listings;
mod multipart;
mod names;
mod old_signatures;
mod operations;
mod payload;
mod put;
mod ranges;
mod records;
mod region;
mod rights;
mod seats;
mod server;
mod settings;
mod signed_headers;
mod tags;
#[cfg(test)]
mod testing;
mod tls;
mod upload;
mod versions;

pub use self::keys::LimitedKey;
pub use self::lifecycle::expire;
pub use self::rights::{Permission, Rights};
pub use self::server::{Listeners, serve};
pub use self::settings::Settings;
pub use self::tls::Certificate;

/// What an operation of S3 returns.
type HandlerResult<T> = s3s::S3Result<s3s::S3Response<T>>;
