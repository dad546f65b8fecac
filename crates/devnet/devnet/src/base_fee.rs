//! The base fee of a devnet's blocks. The command writes it to a file, which the miner reads before each block.

use std::fmt;
use std::str::FromStr;

use alloy::primitives::utils::{ParseUnits, parse_units};
use iono_error::{ErrorContext as _, ErrorKind, Result};
use serde::{Serialize, Serializer};

use crate::folder::Folder;

#[cfg(test)]
mod tests;

const WEI_PER_GWEI: u128 = 1_000_000_000;
/// Highest base fee in gwei. Above this, the ether of the devnet's accounts would pay for only a few transactions.
const MAX_GWEI: u128 = 10_000;

/// The price of a unit of gas without the tip. It is written in gwei, such as `5` or `0.005`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BaseFee {
    wei: u128,
}

impl BaseFee {
    pub(crate) const MAX: Self = Self { wei: MAX_GWEI * WEI_PER_GWEI };
    /// About what gas costs on Base. At 1 gwei, a short lease would cost many times the price that its provider lists.
    const DEFAULT: Self = Self { wei: WEI_PER_GWEI / 100 };

    pub(crate) fn wei(self) -> u128 {
        self.wei
    }

    /// Reads the devnet's base fee. A devnet whose fee was never set has no file.
    pub(crate) fn read(folder: &Folder) -> Self {
        let text = std::fs::read_to_string(folder.base_fee()).unwrap_or_default();
        text.trim().parse().unwrap_or(Self::DEFAULT)
    }

    pub(crate) fn write(self, folder: &Folder) -> Result<()> {
        let file = folder.base_fee();
        let written = iono_files::replace(&file, iono_files::OWNER_ONLY, self.to_string().as_bytes());
        written.or_fail(ErrorKind::Setup, format_args!("cannot write {}", file.display()))
    }
}

impl FromStr for BaseFee {
    type Err = String;

    fn from_str(gwei: &str) -> Result<Self, String> {
        let wei = match parse_units(gwei, "gwei") {
            Ok(ParseUnits::U256(wei)) => u128::try_from(wei).ok(),
            Ok(ParseUnits::I256(_)) | Err(_) => None,
        };
        match wei {
            Some(wei) if (1..=Self::MAX.wei).contains(&wei) => Ok(Self { wei }),
            _ => Err(format!("write a number of gwei above 0 and up to {MAX_GWEI}, such as 5 or 0.005")),
        }
    }
}

impl fmt::Display for BaseFee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let with_all_decimals = format!("{}.{:09}", self.wei / WEI_PER_GWEI, self.wei % WEI_PER_GWEI);
        f.write_str(with_all_decimals.trim_end_matches('0').trim_end_matches('.'))
    }
}

impl Serialize for BaseFee {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
