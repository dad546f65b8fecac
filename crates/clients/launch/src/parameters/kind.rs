//! The kinds of values that parameters have: how each is read from a plan, checked and shown. No I/O.

use alloy::primitives::{Address, Bytes, U256};
use iono_primitives::parse_address;
use iono_staking::governance::WEIGHT_NAMES;
use toml::Value;

use crate::units::{Unit, bare_number, show_decimal};

/// An amount without a unit that is below this, a millionth of a SPON, was meant as whole SPON.
const MIN_BARE_WEI: u64 = 10_u64.pow(12);
/// A share without a unit that is below this may have been meant as percent.
const MIN_SURE_BASIS_POINTS: u64 = 100;
/// The length of a point on G2 in the encoding of EIP-2537.
const DRAND_KEY_BYTES: usize = 256;
// The contract `MatchPolicy` packs the weights of a bid's score into one word: eight weights of 16 bits, of which the
// last is that of chance, and above them the stake cap in whole SPON. These are its layout and its rules.
const WEIGHT_BITS: usize = 16;
const STAKE_CAP_SHIFT: usize = 128;
const WEIGHT_SUM: u32 = 10_000;
const MAX_RANDOM_WEIGHT: u32 = 500;

#[derive(Debug, Clone, Copy)]
pub(super) enum Kind {
    /// Both bounds are allowed values.
    Number {
        unit: Unit,
        min: u128,
        max: u128,
    },
    Flag,
    /// The zero address stands for none.
    Address,
    Addresses,
    TokenNumbers,
    DrandKey,
    /// The packed weights of a match policy.
    Weights,
}

impl Kind {
    /// Turns a value of the plan into the text that the script reads, or says what is wrong with it.
    pub(super) fn read(self, value: &Value) -> Result<String, String> {
        let expected = |form: &str| format!("it has to be {form}, not {value}");
        match self {
            Self::Number { unit, .. } => {
                let number = unit.read(value).ok_or_else(|| expected(unit.form()))?;
                self.check_written_number(unit, value, number)?;
                Ok(number.to_string())
            }
            Self::Flag => {
                value.as_bool().map(|flag| flag.to_string()).ok_or_else(|| expected("true or false"))
            }
            Self::Address => read_address(value),
            Self::Addresses => read_list(value, read_address),
            Self::TokenNumbers => read_list(value, |item| {
                let number = bare_number(item).ok_or_else(|| expected("a list of whole numbers"))?;
                Ok(number.to_string())
            }),
            Self::DrandKey => {
                let key = value.as_str().and_then(|text| text.parse::<Bytes>().ok());
                let key = key.filter(|key| key.len() == DRAND_KEY_BYTES);
                key.map(|key| key.to_string()).ok_or(format!("it has to be {DRAND_KEY_BYTES} bytes in hex"))
            }
            Self::Weights => {
                let word = bare_number(value).ok_or_else(|| expected("a whole number, or hex in quotes"))?;
                check_weights(word)?;
                Ok(word.to_string())
            }
        }
    }

    /// Refuses a number that is out of bounds or lacks its unit, and says how it was understood.
    fn check_written_number(self, unit: Unit, written: &Value, number: U256) -> Result<(), String> {
        let is_bare = bare_number(written).is_some();
        if unit == Unit::Wei && is_bare && !number.is_zero() && number < U256::from(MIN_BARE_WEI) {
            return Err(format!(
                r#"a number without a unit counts wei, so {written} is {}; write "{number} SPON", or "{number} wei" if that is meant"#,
                unit.show(number)
            ));
        }
        let Some(bounds) = self.broken_bounds(number) else { return Ok(()) };
        let problem = format!("{written} is {}, but it has to be {bounds}", unit.show(number));
        Err(if counts_months(written) {
            format!("{problem}; M stands for months, and m for minutes")
        } else if is_bare && !matches!(unit, Unit::Count(_)) {
            format!("{problem}; a number without a unit counts {}, so write {}", unit.name(), unit.form())
        } else {
            problem
        })
    }

    /// The bounds in words, if the number is outside of them.
    pub(super) fn broken_bounds(self, number: U256) -> Option<String> {
        let Self::Number { unit, min, max } = self else { return None };
        let bounds = U256::from(min)..=U256::from(max);
        if bounds.contains(&number) {
            return None;
        }
        Some(format!("from {} to {}", unit.show(*bounds.start()), unit.show(*bounds.end())))
    }

    /// Says how an allowed value is understood, if something else may have been meant.
    pub(super) fn doubt(self, written: &Value) -> Option<String> {
        let Self::Number { unit, .. } = self else { return None };
        let number = unit.read(written)?;
        let meaning = format!("{written} is {}", unit.show(number));
        let may_be_percent =
            bare_number(written).is_some() && !number.is_zero() && number < U256::from(MIN_SURE_BASIS_POINTS);
        match unit {
            Unit::Seconds if counts_months(written) => {
                Some(format!("{meaning}, since M stands for months; m stands for minutes"))
            }
            Unit::BasisPoints if may_be_percent => Some(format!(
                r#"{meaning}, since a number without a unit counts basis points; for percent write "{number}%""#
            )),
            _ => None,
        }
    }

    pub(super) fn unit_name(self) -> &'static str {
        match self {
            Self::Number { unit, .. } => unit.name(),
            Self::Flag => "flag",
            Self::Address => "address",
            Self::Addresses => "addresses",
            Self::TokenNumbers => "numbers of tokens",
            Self::DrandKey => "bytes",
            Self::Weights => "packed weights",
        }
    }

    /// Writes a value that the script has printed for people.
    pub(super) fn show(self, printed: &str) -> String {
        let number = printed.parse::<U256>().ok();
        match (self, number) {
            (Self::Number { unit, .. }, Some(number)) => unit.show(number),
            (Self::Weights, Some(word)) => show_weights(word),
            (Self::Address, _) if printed.parse() == Ok(Address::ZERO) => "none".to_owned(),
            _ => printed.to_owned(),
        }
    }
}

/// Whether a time has the unit `M`, which looks like minutes.
fn counts_months(written: &Value) -> bool {
    written.as_str().is_some_and(|text| text.contains('M'))
}

fn read_address(value: &Value) -> Result<String, String> {
    let text = value.as_str().ok_or_else(|| format!("it has to be an address in quotes, not {value}"))?;
    let address = parse_address(text.trim()).map_err(|error| error.to_string())?;
    Ok(address.to_string())
}

/// A single value counts as a list of one.
fn read_list(value: &Value, read: impl Fn(&Value) -> Result<String, String>) -> Result<String, String> {
    let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
    let items: Vec<String> = items.iter().map(read).collect::<Result<_, _>>()?;
    Ok(items.join(","))
}

/// The weights in the order of their names.
fn unpack_weights(word: U256) -> [u32; 8] {
    std::array::from_fn(|index| (word >> (index * WEIGHT_BITS)).wrapping_to::<u16>().into())
}

fn check_weights(word: U256) -> Result<(), String> {
    let weights = unpack_weights(word);
    let [.., random] = weights;
    let stake_cap = word >> STAKE_CAP_SHIFT;
    let rule = if weights.iter().sum::<u32>() != WEIGHT_SUM {
        format!("the weights have to sum to {WEIGHT_SUM}")
    } else if random > MAX_RANDOM_WEIGHT {
        format!("random can be at most {MAX_RANDOM_WEIGHT}")
    } else if stake_cap.is_zero() || stake_cap > U256::from(u32::MAX) {
        format!("the stake cap has to be from 1 to {} SPON", u32::MAX)
    } else {
        return Ok(());
    };
    Err(format!("it is {}, but {rule}", show_weights(word)))
}

fn show_weights(word: U256) -> String {
    let named = WEIGHT_NAMES.iter().zip(unpack_weights(word));
    let weights: Vec<String> = named.map(|(name, weight)| format!("{name} {weight}")).collect();
    format!("{}, stake cap {} SPON", weights.join(", "), show_decimal(word >> STAKE_CAP_SHIFT, 0))
}
