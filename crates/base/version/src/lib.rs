//! What a program prints for `--version`.
//!
//! Only the packages of programs may depend on this crate. In a release build it changes with every commit, and Cargo
//! then compiles everything again that depends on it. Libraries take the number alone from `CARGO_PKG_VERSION`.

/// The number of the release, and the commit from which the program was built: `0.5.0 (1a2b3c4d)`.
///
/// A build in another profile than `release` says `0.5.0 (development build)`.
pub const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("IONO_BUILD"), ")");
