//! The checks of providers, and the rewards that follow from them.

mod challenges;
mod eras;
mod spot_checks;
