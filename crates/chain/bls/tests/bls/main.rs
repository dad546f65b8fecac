//! Signatures and shares, against published vectors and those of the contracts.

#![allow(clippy::unwrap_used)]

mod shares;
mod vectors;
