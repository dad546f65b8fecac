//! What the flags committee has decided about a function, and what follows for its nodes (SS-11).
//!
//! The committee can *flag* a function for a banned activity, and providers then refuse it. It can also attest that a
//! version's source is public. Nodes limit a function's outbound requests until it is *trusted*: by that attestation,
//! by a *bond* of SPON that its owner has staked, or by its age.

use alloy::primitives::U256;
use alloy::providers::DynProvider;
use iono_bindings::{AddressBook, FunctionStanding, FunctionVersion, IFunctionFlags};
use iono_error::Result;
use iono_reader::chain::CallContext as _;
use iono_staking::governance::one_line;
use iono_time::DAY;

/// Outbound requests a minute of a function that is not trusted yet.
pub const FIRST_RATE: u32 = 10;
/// A function is trusted from this age on.
const TRUSTED_AGE_SECS: u64 = 183 * DAY;
/// A function is trusted with a bond above this value.
const TRUSTED_BOND_DOLLARS: u128 = 10_000;
/// The market states a token's price in units of 1e-8 dollars.
const PRICE_UNITS_PER_DOLLAR: u128 = 10_u128.pow(8);
const UNITS_PER_SPON: u128 = 10_u128.pow(18);

/// What the flags committee has decided about a version. It is empty in a market without committees.
#[derive(Debug, Clone, Default)]
pub struct Standing {
    /// The function's flag, bond and ratings.
    pub record: FunctionStanding,
    /// Whether the version's source is attested.
    pub is_open_source: bool,
}

impl Standing {
    /// Reads a version's standing from the chain.
    pub async fn read(rpc: &DynProvider, book: &AddressBook, version: &FunctionVersion) -> Result<Self> {
        let Some(at) = book.function_flags else { return Ok(Self::default()) };
        let flags = IFunctionFlags::new(at, rpc);
        let unread = "cannot read the function's flags";
        Ok(Self {
            record: flags.standingOf(version.id).call().await.or_call(unread)?,
            is_open_source: flags.isOpenSource(version.definition).call().await.or_call(unread)?,
        })
    }

    /// The activity for which providers refuse the function.
    #[must_use]
    pub fn flag(&self) -> Option<String> {
        let flag = self.record.flag;
        (!flag.is_zero()).then(|| one_line(String::from_utf8_lossy(flag.as_slice()).trim_end_matches('\0')))
    }

    /// Whether only the providers' own rules limit its outbound requests. `age` is in seconds, and the price of a
    /// SPON in 1e-8 dollars.
    #[must_use]
    pub fn is_trusted(&self, age: u64, spon_price: u128) -> bool {
        let worth = U256::from(self.record.bond) * U256::from(spon_price);
        let needed = U256::from(TRUSTED_BOND_DOLLARS * PRICE_UNITS_PER_DOLLAR * UNITS_PER_SPON);
        let is_bonded = self.record.unbondsAt.is_zero() && worth > needed;
        self.is_open_source || is_bonded || age >= TRUSTED_AGE_SECS
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::aliases::{U40, U96};

    use super::*;

    #[test]
    fn ss11_source_a_bond_above_10000_dollars_or_six_months_lift_the_limit() {
        for (is_open_source, spon, notice, days, expected) in [
            (false, 0, 0, 182, false),
            (false, 0, 0, 183, true),
            (true, 0, 0, 0, true),
            (false, 20_000, 0, 0, false),
            (false, 20_001, 0, 0, true),
            (false, 20_001, 1, 0, false),
        ] {
            let bond = U96::from(spon * UNITS_PER_SPON);
            let unbonds_at = U40::from(notice);
            let record = FunctionStanding { bond, unbondsAt: unbonds_at, ..FunctionStanding::default() };
            assert_eq!(Standing { record, is_open_source }.is_trusted(days * DAY, 50_000_000), expected);
        }
    }
}
