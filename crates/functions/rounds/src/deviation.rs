//! Outputs that may differ a little: lists of signed 256-bit integers, as Solidity encodes them (SS-6).

use alloy_primitives::{I256, U256};
use serde::{Deserialize, Serialize};

/// The basis points of a whole.
const BP: u64 = 10_000;

/// How far a field may be from the median.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Deviation {
    /// The largest distance, in basis points of the median.
    Relative(u32),
    /// The largest distance, as an absolute amount.
    Absolute(u64),
}

impl Deviation {
    /// Each field's lower median, of the outputs with the most common length. `None` if no output is such a list.
    #[must_use]
    pub fn median(outputs: &[&[u8]]) -> Option<Vec<u8>> {
        let lengths = outputs.iter().map(|output| output.len()).filter(|length| length.is_multiple_of(32));
        let with_length = |length: usize| outputs.iter().filter(move |output| output.len() == length);
        let length = lengths.max_by_key(|length| with_length(*length).count())?;
        let lists: Vec<Vec<I256>> = with_length(length).map(|output| fields(output).collect()).collect();
        let median = |field| lower_median(lists.iter().map(|list: &Vec<I256>| list[field]).collect());
        Some((0..length / 32).flat_map(|field: usize| median(field).to_be_bytes::<32>()).collect())
    }

    /// Whether all fields of an output are near enough.
    #[must_use]
    pub fn allows(self, median: &[u8], output: &[u8]) -> bool {
        let is_near = |(middle, value): (I256, I256)| {
            let distance = middle.max(value).into_raw().wrapping_sub(middle.min(value).into_raw());
            distance <= self.max_distance(middle.unsigned_abs())
        };
        median.len() == output.len() && fields(median).zip(fields(output)).all(is_near)
    }

    /// How far a number may be from a median of this absolute value.
    pub(crate) fn max_distance(self, magnitude: U256) -> U256 {
        match self {
            Self::Absolute(amount) => U256::from(amount),
            Self::Relative(bp) => {
                // Dividing first keeps the product from overflowing.
                let (whole, rest) = magnitude.div_rem(U256::from(BP));
                let bp = U256::from(bp);
                whole.saturating_mul(bp).saturating_add(rest * bp / U256::from(BP))
            }
        }
    }
}

fn fields(output: &[u8]) -> impl Iterator<Item = I256> {
    output.as_chunks::<32>().0.iter().map(|field| I256::from_be_bytes(*field))
}

/// The lower median. There has to be at least one value.
pub(crate) fn lower_median<T: Ord + Copy>(mut values: Vec<T>) -> T {
    values.sort_unstable();
    values[(values.len() - 1) / 2]
}
