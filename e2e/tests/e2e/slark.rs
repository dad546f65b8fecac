//! The checks of providers, and the rewards that follow from them.

pub(crate) mod challenges;
mod eras;
mod fast_chain;
mod spot_checks;
