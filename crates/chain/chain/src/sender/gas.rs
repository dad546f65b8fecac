//! The gas limit of a transaction.

/// The most that a transaction may have on chains with EIP-7825.
const GAS_CAP: u64 = 1 << 24;

/// What a transaction must have left when a guarded call of the contracts fails (docs/reference/contracts.md).
pub(super) const GUARDED_GAS: u64 = 2_900_000;

alloy::sol! {
    /// The revert when it has less.
    error Guarded_TooLittleGas(uint256 needed);
}

/// An estimate with a margin, which alone never takes it over the cap. A chain that estimates more has no cap.
#[must_use]
pub fn gas_limit(estimate: u64, margin: u64) -> u64 {
    let limit = estimate.saturating_add(margin);
    if estimate <= GAS_CAP { limit.min(GAS_CAP) } else { limit }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_margin_ends_at_the_cap() {
        let limits = [100_000, 15_000_000, 20_000_000].map(|gas| gas_limit(gas, gas / 5));
        assert_eq!(limits, [120_000, GAS_CAP, 24_000_000]);
    }
}
