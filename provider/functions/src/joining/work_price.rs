//! A node of WebAssembly may rent only 0.02 cores, and still use a whole core while that is idle. So the price of its
//! calls has to pay for the core, and this module says how high that price must be.

use alloy::primitives::U256;

const ATTODOLLARS_PER_DOLLAR: u64 = 10_u64.pow(18);
const SECS_PER_HOUR: u64 = 3_600;

/// The least price of a call's second in the token's smallest unit: that of a rented core.
pub(super) fn min_second_price(attodollars_per_core_hour: U256, units_per_dollar: U256) -> U256 {
    let divisor = U256::from(ATTODOLLARS_PER_DOLLAR) * U256::from(SECS_PER_HOUR);
    attodollars_per_core_hour.saturating_mul(units_per_dollar).div_ceil(divisor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_of_a_call_costs_at_least_that_of_a_core() {
        let cent = U256::from(ATTODOLLARS_PER_DOLLAR / 100);
        for (cents_an_hour, microdollars) in [(0_u64, 0_u64), (1, 3), (36, 100)] {
            let least = min_second_price(cent * U256::from(cents_an_hour), U256::from(1_000_000));
            assert_eq!(least, U256::from(microdollars));
        }
    }
}
