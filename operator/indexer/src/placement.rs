//! Which providers hold a vault. [`roster`] follows the chain and counts who is missing, [`recruit`] chooses new holders,
//! and [`release`] lets others go.

mod candidate;
pub(crate) mod recruit;
pub(crate) mod release;
pub(crate) mod roster;

pub(crate) use self::candidate::MAX_COUNTED_FREE_BYTES;
