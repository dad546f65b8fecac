//! Decides whether a device may have an address in the tunnels, of which all passes share one supply. No I/O.
//!
//! A device's *number* is the end of its addresses. A few numbers are reserved for each pass that the exit could serve,
//! so that passes with many devices cannot leave others without any.

#[cfg(test)]
mod tests;

use crate::tunnels::NUMBERS;

/// Each pass can get so many numbers, whatever other passes take.
const RESERVED_FOR_A_PASS: usize = 4;

/// How the numbers of devices are used.
pub(super) struct NumbersInUse {
    pub(super) by_all_passes: usize,
    pub(super) by_this_pass: usize,
}

/// Whether a pass may take another number on an exit that serves at most `max_passes`.
pub(super) fn may_take_another(in_use: &NumbersInUse, max_passes: u16) -> bool {
    let has_own_reserve = in_use.by_this_pass < RESERVED_FOR_A_PASS;
    let reserved = if has_own_reserve { 0 } else { RESERVED_FOR_A_PASS * usize::from(max_passes) };
    in_use.by_all_passes + reserved <= NUMBERS.len()
}
