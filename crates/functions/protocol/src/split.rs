//! What the split of call fees means for a version's prices (SS-8).
//!
//! A market may take a share of what nodes earn by calls, for its swap reserve, by the terms in the contract
//! `CallFees`. An owner states what work costs a node and what it has to keep for gas. This module raises those amounts
//! to the prices that a version publishes.

use alloy::primitives::U256;
use alloy::providers::DynProvider;
use iono_bindings::{AddressBook, ICallFees};
use iono_error::Result;
use iono_reader::chain::CallContext as _;

/// The basis points of a whole.
const BP: u16 = 10_000;

/// How the market divides what a call pays. The default is a market without a split.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Split {
    /// The basis points of a price that are margin, on top of the node's cost. With 2,000, work that costs 80 has the
    /// price 100.
    margins: u16,
    /// The basis points of a price that the node does not get.
    reserve: u16,
}

impl Split {
    /// Reads the split for the versions in this token that this block has published.
    pub async fn read(rpc: &DynProvider, book: &AddressBook, block: u64, token: u16) -> Result<Self> {
        let Some(at) = book.call_fees else { return Ok(Self::default()) };
        let terms = ICallFees::new(at, rpc)
            .termsAt(U256::from(block))
            .call()
            .await
            .or_call("cannot read the split of call fees")?;
        if !terms.tokens.bit(token.into()) {
            return Ok(Self::default());
        }
        let split = terms.split;
        // Each sum stays below the whole, since prices are divided by the rest.
        let sum = |parts: &[u16]| parts.iter().fold(0_u16, |sum, part| sum.saturating_add(*part)).min(BP - 1);
        Ok(Self {
            margins: sum(&[split.stableMargin, split.sponMargin]),
            reserve: sum(&[split.stableReserve, split.sponBurn, split.sponSupport]),
        })
    }

    /// The price of work with this cost.
    #[must_use]
    pub fn price(self, cost: u128) -> u128 {
        cost.saturating_mul(BP.into()).div_ceil((BP - self.margins).into())
    }

    /// What a node has to earn to keep this amount.
    #[must_use]
    pub fn gross(self, net: U256) -> U256 {
        net.saturating_mul(U256::from(BP)).div_ceil(U256::from(BP - self.reserve))
    }

    /// What a node keeps of its earnings.
    #[must_use]
    pub fn net(self, gross: U256) -> U256 {
        gross.saturating_mul(U256::from(BP - self.reserve)) / U256::from(BP)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ss8_a_cost_of_100_has_a_price_of_200_and_gas_is_repaid_whole() {
        let paper = Split { margins: 5_000, reserve: 2_500 };
        assert_eq!((paper.price(100), paper.net(U256::from(200))), (200, U256::from(150)));
        assert!((0..50).map(U256::from).all(|gas| paper.net(paper.gross(gas)) == gas));
        assert_eq!(Split::default().price(100), 100);
    }
}
