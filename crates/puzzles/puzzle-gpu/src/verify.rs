//! A verifier cannot repeat all of a graphics card's work, so it checks samples and derives the card's speeds.
//!
//! The card has multiplied matrices, whose products consist of *rows*, and has made *walks*: chains of reads at random
//! places in its memory. It has committed to all results before it learns which ones are sampled. Its *opening* shows
//! those samples. The crate's documentation lists the steps of the puzzle.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::memory::READS;
use crate::products::{COLUMNS, FACTORS};
use crate::puzzle::SAMPLES;
use crate::{Opening, Phase, Puzzle, TimedWork, memory, products};

/// An opening is rejected if at least this many of its rows and walks are wrong. Fewer are tolerated, because an
/// honest card without error-correcting (ECC) memory can flip a bit.
const WRONG_SAMPLES_TO_REJECT: usize = 3;

/// Proven work in a second.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Speed {
    /// Products of two 8-bit numbers.
    #[serde(rename = "products_per_second")]
    pub products: u64,
    /// Steps of walks, each of which reads 64 bytes at a random place.
    #[serde(rename = "steps_per_second")]
    pub steps: u64,
}

/// Why an opening proves nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum OpeningError {
    /// A commitment or the opening has another form than the puzzle asks for.
    #[error("the number of {0} is not what the puzzle asks for")]
    WrongLength(&'static str),
    /// The card computed wrongly, lacks memory, or did the work after its commitment.
    #[error("{rows} of {SAMPLES} rows and {walks} of {SAMPLES} walks are wrong")]
    WrongProofs {
        /// Rows that are wrong.
        rows: usize,
        /// Walks that are wrong.
        walks: usize,
    },
}

impl Speed {
    /// The lowest of each speed; zero without any card.
    pub fn slowest(cards: impl IntoIterator<Item = Self>) -> Self {
        let lower = |one: Self, other: Self| Self {
            products: one.products.min(other.products),
            steps: one.steps.min(other.steps),
        };
        cards.into_iter().reduce(lower).unwrap_or_default()
    }
}

impl fmt::Display for Speed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scaled = |value: u64| {
            let power = value.max(1).ilog10() / 3;
            let prefix = ["", " k", " M", " G", " T", " P", " E"][power as usize];
            format!("{:.1}{prefix}", value as f64 / 1_000_f64.powf(power.into()))
        };
        write!(f, "{} products/s, {} steps/s", scaled(self.products), scaled(self.steps))
    }
}

/// Verifies the opening for a nonce that the card got after both commitments. Wrong rows and walks lower the speeds
/// by their share.
///
/// # Errors
/// [`OpeningError`] when the opening proves nothing.
pub fn verify(
    puzzle: &Puzzle,
    products: &TimedWork,
    walks: &TimedWork,
    nonce: [u8; 32],
    opening: &Opening,
) -> Result<Speed, OpeningError> {
    if !products.commitment.is_possible(Phase::Products) || opening.rows.len() != SAMPLES {
        return Err(OpeningError::WrongLength("rows"));
    }
    if !walks.commitment.is_possible(Phase::Walks) || opening.walks.len() != SAMPLES {
        return Err(OpeningError::WrongLength("walks"));
    }
    let wrong_rows = products::count_wrong(puzzle, products, &nonce, &opening.rows);
    let wrong_walks = memory::count_wrong(puzzle, walks, &nonce, &opening.walks);
    if wrong_rows + wrong_walks >= WRONG_SAMPLES_TO_REJECT {
        return Err(OpeningError::WrongProofs { rows: wrong_rows, walks: wrong_walks });
    }
    Ok(Speed {
        products: per_second(products, FACTORS * COLUMNS, wrong_rows),
        steps: per_second(walks, READS, wrong_walks),
    })
}

/// The proven work in a second. `each` is the work for one row or walk, and `wrong` the number of wrong samples.
fn per_second(TimedWork { commitment, time, .. }: &TimedWork, each: u32, wrong: usize) -> u64 {
    let claimed: u128 = [commitment.rounds, commitment.size, each].map(u128::from).iter().product();
    let proven = claimed * (SAMPLES - wrong) as u128 / SAMPLES as u128;
    u64::try_from(proven * 1_000_000 / time.as_micros().max(1)).unwrap_or(u64::MAX)
}
