//! The two ways to name a vault: by its name, and by the first digits of its fund's id.

use alloy_primitives::{B256, keccak256};

/// Fewest digits of a fund's id that stand for its vault. Fewer could be meant as the name of a new one, such as
/// `2027`.
const MIN_ID_DIGITS: usize = 8;

/// The salt of the fund of a vault with this name, by which the fund is found again.
pub(crate) fn salt_of(name: &str) -> B256 {
    keccak256(["ionosphere vault ", name].concat())
}

pub(crate) fn abbreviates(text: &str, id: B256) -> bool {
    let digits = text.strip_prefix("0x").unwrap_or(text).to_ascii_lowercase();
    digits.len() >= MIN_ID_DIGITS && format!("{id:x}").starts_with(&digits)
}

#[cfg(test)]
mod tests;
