//! Manifests of all dialects: valid, malformed, hostile and released ones.

#![allow(clippy::unwrap_used)]

mod dialects;
mod document;
mod hostile;
mod malformed;
mod process;
mod properties;
mod released;
mod samples;
mod unavailable;
mod warnings;
