//! Whether a version's terms are good enough to join it. Rent pays for the machine, so only gas can cost a node more
//! than it gets.

use std::fmt;
use std::time::Duration;

use alloy::primitives::U256;
use iono_bindings::FunctionTerms;

/// What this node has to earn to pay for gas at present, in the smallest unit of the function's token.
#[derive(Debug, Clone, Copy)]
pub(super) struct GasCosts {
    pub(super) one_native_token: U256,
    /// The cost of delivering a report without an output.
    pub(super) report: U256,
    pub(super) joining: U256,
}

/// Why a node does not accept a version's terms.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Objection {
    DeadlineTooShort,
    GasRateTooLow { needed: U256 },
    GasCapTooLow,
    JoinFeeTooLow,
}

pub(super) fn check_deadline(terms: &FunctionTerms, round_time: Duration) -> Result<(), Objection> {
    if u64::from(terms.timeout) < round_time.as_secs() {
        return Err(Objection::DeadlineTooShort);
    }
    Ok(())
}

pub(super) fn check_repayment(terms: &FunctionTerms, costs: &GasCosts) -> Result<(), Objection> {
    if U256::from(terms.gasRate) < costs.one_native_token {
        return Err(Objection::GasRateTooLow { needed: costs.one_native_token });
    }
    if U256::from(terms.gasCap) < costs.report {
        return Err(Objection::GasCapTooLow);
    }
    // The gas price may have risen since the owner set the fee, so half of the cost is enough.
    if U256::from(terms.joinFee) < costs.joining / U256::from(2) {
        return Err(Objection::JoinFeeTooLow);
    }
    Ok(())
}

impl fmt::Display for Objection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::DeadlineTooShort => f.write_str("the deadline leaves no time for a round"),
            Self::GasRateTooLow { needed } => {
                write!(f, "it needs {needed} units for a native token; raise `prices.native`")
            }
            Self::GasCapTooLow => f.write_str("`max_gas_price` is below the present gas price"),
            Self::JoinFeeTooLow => f.write_str("the fee for joining is below its gas"),
        }
    }
}

#[cfg(test)]
mod tests;
