//! The checks of providers, and the rewards that follow from them.

mod challenges;
mod eras;
mod fast_chain;
mod spot_checks;
