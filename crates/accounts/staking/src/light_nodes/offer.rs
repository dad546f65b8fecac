//! A light node's capacity and prices, read from the way people write them. An error completes a sentence that begins
//! with the name of the value.

use iono_bindings::FizzOffer;
use iono_primitives::Resources;
use iono_primitives::money::parse_decimal;
use serde::Deserialize;

/// What a light node lends, and its prices for an hour in units of 1e-8 dollars. In JSON the amounts are texts with
/// their usual units, such as `"0.5"` cores, `"8Gi"` and `"0.02"` dollars.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(try_from = "WrittenOffer")]
pub struct LightNodeOffer {
    /// The thousandths of a core that the light node lends at most.
    pub millicores: u32,
    /// The memory that the light node lends at most.
    pub memory_mib: u32,
    /// The disk that the light node lends at most.
    pub storage_mib: u32,
    /// The number of the light node's GPUs.
    pub gpus: u8,
    /// The price of a core.
    pub core_price: u64,
    /// The price of a GiB of memory.
    pub memory_price: u64,
    /// The price of a GiB of disk.
    pub storage_price: u64,
    /// The price of a GPU.
    pub gpu_price: u64,
}

impl From<LightNodeOffer> for FizzOffer {
    fn from(offer: LightNodeOffer) -> Self {
        let capacity = Resources {
            cpu: offer.millicores,
            memory: offer.memory_mib,
            storage: offer.storage_mib,
            gpus: offer.gpus,
            ..Resources::default()
        };
        Self {
            capacity: capacity.packed(),
            core: offer.core_price,
            gibMemory: offer.memory_price,
            gibStorage: offer.storage_price,
            gpu: offer.gpu_price,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WrittenOffer {
    cpu: String,
    memory: String,
    storage: String,
    #[serde(default)]
    gpus: u8,
    core: String,
    memory_gib: String,
    storage_gib: String,
    #[serde(default = "free")]
    gpu: String,
}

fn free() -> String {
    "0".to_owned()
}

impl TryFrom<WrittenOffer> for LightNodeOffer {
    type Error = String;

    fn try_from(written: WrittenOffer) -> Result<Self, String> {
        let named = |what: &'static str| move |why: String| format!("{what} {why}");
        Ok(Self {
            millicores: parse_cores(&written.cpu).map_err(named("the number of cores"))?,
            memory_mib: parse_mebibytes(&written.memory).map_err(named("the memory"))?,
            storage_mib: parse_mebibytes(&written.storage).map_err(named("the disk"))?,
            gpus: written.gpus,
            core_price: parse_dollars(&written.core).map_err(named("the price of a core"))?,
            memory_price: parse_dollars(&written.memory_gib).map_err(named("the price of memory"))?,
            storage_price: parse_dollars(&written.storage_gib).map_err(named("the price of disk"))?,
            gpu_price: parse_dollars(&written.gpu).map_err(named("the price of a GPU"))?,
        })
    }
}

/// Parses dollars into units of 1e-8 dollars.
///
/// # Errors
/// When the text is no such amount.
pub fn parse_dollars(text: &str) -> Result<u64, String> {
    parse_scaled(text, 8)
}

/// Parses cores into millicores.
///
/// # Errors
/// When the text is no positive number.
pub fn parse_cores(text: &str) -> Result<u32, String> {
    match u32::try_from(parse_scaled(text, 3)?) {
        Ok(millicores) if millicores > 0 => Ok(millicores),
        _ => Err("is no number of cores".into()),
    }
}

/// Parses an amount with a unit into MiB.
///
/// # Errors
/// When the unit is missing, or the amount is zero or too large.
pub fn parse_mebibytes(text: &str) -> Result<u32, String> {
    let units = [("Mi", 1), ("Gi", 1 << 10), ("Ti", 1 << 20)];
    let found = units.iter().find_map(|(unit, size)| Some((text.strip_suffix(unit)?, *size)));
    let (number, size) = found.ok_or("has no unit; write Mi, Gi or Ti")?;
    let amount = number.parse::<u32>().ok().and_then(|number| number.checked_mul(size));
    amount.filter(|amount| *amount > 0).ok_or_else(|| "is no amount that can be registered".into())
}

fn parse_scaled(text: &str, decimals: u8) -> Result<u64, String> {
    let amount = parse_decimal(text, decimals).map_err(|error| error.to_string())?;
    u64::try_from(amount).map_err(|_| "is too large".into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_read_in_the_units_of_the_chain() {
        assert_eq!(parse_cores("4"), Ok(4_000));
        assert_eq!(parse_cores("0.5"), Ok(500));
        assert_eq!(parse_dollars("0.0015"), Ok(150_000));
        for (text, mebibytes) in [("512Mi", 512), ("8Gi", 8_192), ("1Ti", 1 << 20)] {
            assert_eq!(parse_mebibytes(text), Ok(mebibytes));
        }
    }

    #[test]
    fn amounts_that_cannot_be_registered_are_refused() {
        for text in ["0", "x"] {
            assert!(parse_cores(text).is_err(), "{text}");
        }
        for text in ["8", "0Gi", "99999Ti"] {
            assert!(parse_mebibytes(text).is_err(), "{text}");
        }
    }
}
