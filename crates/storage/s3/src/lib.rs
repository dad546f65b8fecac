//! Serves a vault on loopback, as S3 and by the hashes of its objects. `docs/s3.md` is the manual.

mod body;
mod buckets;
mod checksums;
mod complete;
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
mod server;
mod settings;

pub use self::server::serve;
pub use self::settings::Settings;
