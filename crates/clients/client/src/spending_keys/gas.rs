//! Decides how much a spending key's signer gets for gas, and transfers ether.
//!
//! The *signer* is the account that rents with the key. Escrow never pays gas, so the key's owner sends it a sum of its
//! own, the *allowance*. That is no allowance of ERC-20: the money is the signer's, outside of the daily limit, and
//! whoever has the signer's secret can take it.

use alloy::primitives::utils::format_ether;
use alloy::primitives::{Address, Bytes, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use iono_error::{ErrorContext as _, ErrorKind, Result};
use iono_reader::chain::GasUse;
use iono_reader::token::ether;
use iono_transactor::tx::{Step, StepReceipt};

use crate::client::Client;

/// What a spending key needs to order, extend and close one lease, rounded up.
pub const LEASE_GAS: GasUse = GasUse { transactions: 3, gas: 380_000, new_slots: 5 };
/// A new signer gets the gas for this many leases.
const ALLOWANCE_LEASES: u64 = 25;
/// An allowance is rounded up to this many digits, since people read it.
const ALLOWANCE_DIGITS: usize = 2;
/// An account keeps this multiple of its last transfer's estimated cost, for the sender's margins and a rise of the fee.
const TRANSFER_RESERVE_MULTIPLE: u64 = 3;
/// The most bytes of a transfer, for the fee that a rollup takes for publishing it.
const TRANSFER_BYTES: usize = 200;
/// Unless it names a sum, an owner gives a signer at most its balance divided by this. The allowance follows from the
/// fee that the RPC reports, and a false fee must not move all of the owner's money to a signer.
const MAX_ALLOWANCE_SHARE: u64 = 4;

impl Client {
    /// The ether for about 25 leases at the present fee, in wei.
    pub async fn gas_allowance(&self) -> Result<U256> {
        let wei_per_lease = self.chain().gas_costs().await?.required_wei(LEASE_GAS);
        Ok(allowance(wei_per_lease))
    }

    /// The [gas allowance](Client::gas_allowance), or at most a quarter of the account's ether. [`Client::gas_funder`]
    /// also serves an account without ether.
    pub async fn default_gas_allowance(&self) -> Result<U256> {
        let held = ether(self.chain(), self.address().await?).await?;
        Ok(affordable(self.gas_allowance().await?, held))
    }

    /// Sends ether of the account, in wei.
    pub async fn send_ether(&self, to: Address, wei: U256) -> Result<StepReceipt> {
        let doing = format!("send {} ether to {to}", format_ether(wei));
        let step = Step { name: "send_ether", doing, to, input: Bytes::new(), function: "" };
        self.sender().await?.send_with_ether(step, wei).await
    }

    /// Sends all of the account's ether but for a small rest, and returns that amount in wei. It sends nothing if the
    /// amount is not worth the gas.
    pub async fn send_spare_ether(&self, to: Address) -> Result<U256> {
        let held = ether(self.chain(), self.address().await?).await?;
        let reserve = self.transfer_cost(to).await? * U256::from(TRANSFER_RESERVE_MULTIPLE);
        let spare = held.saturating_sub(reserve);
        if spare <= reserve {
            return Ok(U256::ZERO);
        }
        self.send_ether(to, spare).await?;
        Ok(spare)
    }

    /// What a transfer of ether costs at most at the present fees, in wei.
    async fn transfer_cost(&self, to: Address) -> Result<U256> {
        let rpc = &self.chain().rpc;
        let failure = "cannot estimate the cost of a transfer";
        let transfer = TransactionRequest::default().from(self.address().await?).to(to);
        let gas = rpc.estimate_gas(transfer).await.or_fail(ErrorKind::Rpc, failure)?;
        let l1_fee = iono_chain::l1_fee(rpc, TRANSFER_BYTES).await.or_fail(ErrorKind::Rpc, failure)?;
        Ok(self.highest_fee_per_gas().await? * U256::from(gas) + l1_fee)
    }

    /// The highest fee for a unit of gas, in wei.
    async fn highest_fee_per_gas(&self) -> Result<U256> {
        let fees = self.chain().rpc.estimate_eip1559_fees().await;
        Ok(U256::from(fees.or_fail(ErrorKind::Rpc, "cannot read the chain's fees")?.max_fee_per_gas))
    }
}

/// A signer's allowance, in the unit of the sum that one lease requires.
pub(super) fn allowance(per_lease: U256) -> U256 {
    round_up(per_lease.saturating_mul(U256::from(ALLOWANCE_LEASES)))
}

/// As much of a wanted sum as an owner who has `held` gives unasked.
pub(super) fn affordable(wanted: U256, held: U256) -> U256 {
    wanted.min(held / U256::from(MAX_ALLOWANCE_SHARE))
}

fn round_up(units: U256) -> U256 {
    let dropped_digits = units.to_string().len().saturating_sub(ALLOWANCE_DIGITS);
    let step = U256::from(10).pow(U256::from(dropped_digits));
    units.div_ceil(step).saturating_mul(step)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_allowance_has_two_digits_at_any_price() {
        for (wei, rounded) in [(0_u64, 0_u64), (7, 7), (23_978, 24_000), (24_000, 24_000), (99_001, 100_000)]
        {
            assert_eq!(round_up(U256::from(wei)), U256::from(rounded));
        }
    }
}
