//! Reads the numbers of a plan, and writes numbers with their units. No I/O.

#[cfg(test)]
mod tests;

use alloy::primitives::U256;
use iono_primitives::money::{format_decimal, parse_decimal};
use iono_staking::governance::PRICE_DECIMALS;
use iono_time::{DAY, HOUR, MINUTE, YEAR};
use toml::Value;

/// The cap of SPON, in wei.
pub(crate) const CAP: u128 = 10_u128.pow(27);
pub(crate) const SPON_DECIMALS: u8 = 18;
/// A cent is a hundredth of a dollar, and a basis point one of a percent.
const HUNDREDTHS: u8 = 2;

/// The unit in which the script reads a number. A number of the plan without a unit has this one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Unit {
    Seconds,
    /// The smallest part of a SPON.
    Wei,
    BasisPoints,
    Cents,
    /// Hundred-millionths of a dollar.
    Price,
    /// A number of the named things.
    Count(&'static str),
}

impl Unit {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Seconds => "seconds",
            Self::Wei => "wei",
            Self::BasisPoints => "basis points",
            Self::Cents => "cents",
            Self::Price => "1e-8 dollars",
            Self::Count(things) => things,
        }
    }

    /// How a plan writes such a value.
    pub(crate) fn form(self) -> &'static str {
        match self {
            Self::Seconds => r#"a time such as "90s", "30m", "3h" or "7d""#,
            Self::Wei => r#"an amount such as "8640 SPON""#,
            Self::BasisPoints => r#"a share such as "15%""#,
            Self::Cents | Self::Price => r#"a sum such as "$1.50""#,
            Self::Count(_) => "a whole number",
        }
    }

    /// Reads a number with or without its unit; `None` for any other value.
    pub(crate) fn read(self, value: &Value) -> Option<U256> {
        if let Some(number) = bare_number(value) {
            return Some(number);
        }
        let text = value.as_str()?.trim();
        let decimal = |number: &str, decimals| parse_decimal(number.trim(), decimals).ok();
        match self {
            Self::Seconds => {
                let time = humantime::parse_duration(text).ok().filter(|time| time.subsec_nanos() == 0)?;
                Some(U256::from(time.as_secs()))
            }
            Self::Wei => match text.strip_suffix("wei") {
                Some(wei) => decimal(wei, 0),
                None => decimal(text.strip_suffix("SPON")?, SPON_DECIMALS),
            },
            Self::BasisPoints => decimal(text.strip_suffix('%')?, HUNDREDTHS),
            Self::Cents => decimal(text.strip_prefix('$')?, HUNDREDTHS),
            Self::Price => decimal(text.strip_prefix('$')?, PRICE_DECIMALS),
            Self::Count(_) => None,
        }
    }

    /// Writes a number of this unit for people, without rounding it.
    pub(crate) fn show(self, number: U256) -> String {
        match self {
            Self::Seconds => show_time(number.saturating_to()),
            Self::Wei => format!("{} SPON", show_decimal(number, SPON_DECIMALS)),
            Self::BasisPoints => format!("{}%", show_decimal(number, HUNDREDTHS)),
            Self::Cents => show_dollars(number, HUNDREDTHS),
            Self::Price => show_dollars(number, PRICE_DECIMALS),
            Self::Count(things) if number == U256::ONE => format!("1 {}", things.trim_end_matches('s')),
            Self::Count(things) => format!("{} {things}", show_decimal(number, 0)),
        }
    }
}

/// A whole number without a unit. TOML's numbers end at 2^63, so it can also be in quotes, and there in hex.
pub(crate) fn bare_number(value: &Value) -> Option<U256> {
    match value {
        Value::Integer(number) => u64::try_from(*number).ok().map(U256::from),
        Value::String(text) => {
            let (digits, radix) = match text.strip_prefix("0x") {
                Some(digits) => (digits, 16),
                None => (text.as_str(), 10),
            };
            let is_number = !digits.is_empty() && digits.chars().all(|digit| digit.is_digit(radix));
            U256::from_str_radix(digits, radix.into()).ok().filter(|_| is_number)
        }
        _ => None,
    }
}

/// Reads a time; `None` for any other value.
pub(crate) fn seconds(value: &Value) -> Option<u32> {
    Unit::Seconds.read(value)?.try_into().ok()
}

/// Writes units of 10^-decimals with commas between the thousands, so that a zero too many is seen.
pub(crate) fn show_decimal(number: U256, decimals: u8) -> String {
    let plain = format_decimal(number, decimals);
    let (whole, fraction) = plain.split_at(plain.find('.').unwrap_or(plain.len()));
    let mut text = String::new();
    for (index, digit) in whole.chars().enumerate() {
        let digits_left = whole.len() - index;
        if index > 0 && digits_left.is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text + fraction
}

fn show_dollars(number: U256, decimals: u8) -> String {
    let text = show_decimal(number, decimals);
    let has_one_decimal = text.split_once('.').is_some_and(|(_, fraction)| fraction.len() == 1);
    if has_one_decimal { format!("${text}0") } else { format!("${text}") }
}

/// Units are written out, since `m` and `M` are easily confused. A year has 365 days.
fn show_time(seconds: u64) -> String {
    let mut left = seconds;
    let mut parts = Vec::new();
    for (name, length) in [("year", YEAR), ("day", DAY), ("hour", HOUR), ("minute", MINUTE), ("second", 1)] {
        match left / length {
            0 => {}
            1 => parts.push(format!("1 {name}")),
            count => parts.push(format!("{count} {name}s")),
        }
        left %= length;
    }
    if parts.is_empty() { "0 seconds".to_owned() } else { parts.join(" ") }
}
