//! Serves a vault on loopback, as S3 and by the hashes of its objects. `docs/guides/s3.md` is the manual.
//!
//! The library `s3s` parses requests and checks their signatures. The module `operations` lists the operations that
//! are served, each with the function that answers it.

mod body;
mod buckets;
mod checksums;
mod complete;
mod conditions;
mod errors;
mod files;
mod get;
mod headers;
mod links;
mod listings;
mod multipart;
mod names;
mod operations;
mod put;
mod ranges;
mod records;
mod server;
mod settings;
#[cfg(test)]
mod testing;
mod upload;

pub use self::server::serve;
pub use self::settings::Settings;

/// What an operation of S3 returns.
type Answer<T> = s3s::S3Result<s3s::S3Response<T>>;
