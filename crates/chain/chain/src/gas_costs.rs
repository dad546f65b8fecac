//! Estimates what transactions will cost. Chains and their upgrades differ most in the price of new storage, so that price
//! is measured, and transactions are described by the slots that they fill.

use alloy::primitives::{Address, U256, address};
use alloy::providers::utils::EIP1559_BASE_FEE_MULTIPLIER;
use alloy::providers::{DynProvider, Provider as _};
use alloy::rpc::types::{TransactionInput, TransactionRequest};
use alloy::sol_types::SolCall as _;
use alloy::transports::TransportError;
use iono_bindings::IERC20;

use crate::l1_fee::l1_fee;

/// The size of a usual transaction of the market.
pub const TRANSACTION_BYTES: usize = 250;
/// Nobody has the key of this account, so it has given no allowance.
const PROBE_ACCOUNT: Address = address!("0x00000000000000000000000000000000000dead1");

/// What some transactions need together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GasUse {
    /// The number of transactions.
    pub transactions: u64,
    /// The gas of the transactions, without the gas for new storage.
    pub gas: u64,
    /// The storage slots that they fill for the first time.
    pub new_slots: u64,
}

impl std::ops::AddAssign for GasUse {
    fn add_assign(&mut self, other: Self) {
        self.transactions += other.transactions;
        self.gas += other.gas;
        self.new_slots += other.new_slots;
    }
}

/// What a unit of gas costs, in wei.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct GasPrice {
    /// The part that the block sets.
    pub base_fee: u128,
    /// The part that the block's builder gets.
    pub tip: u128,
}

impl GasPrice {
    /// Reads the estimate by which senders pay. `eth_gasPrice` can be far from it.
    ///
    /// # Errors
    /// When the RPC fails.
    pub async fn read(provider: &DynProvider) -> Result<Self, TransportError> {
        let fees = provider.estimate_eip1559_fees().await?;
        let tip = fees.max_priority_fee_per_gas;
        let base_fee = fees.max_fee_per_gas.saturating_sub(tip) / EIP1559_BASE_FEE_MULTIPLIER;
        Ok(Self { base_fee, tip })
    }

    fn present(self) -> u128 {
        self.base_fee.saturating_add(self.tip)
    }

    /// What a sender offers, so that its transaction outlasts a rising base fee.
    #[must_use]
    pub fn offered(self) -> u128 {
        self.base_fee.saturating_mul(EIP1559_BASE_FEE_MULTIPLIER).saturating_add(self.tip)
    }
}

/// All that the cost of a transaction depends on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct GasCosts {
    /// The price of gas.
    pub price: GasPrice,
    /// The gas for filling a new storage slot; see [`measure_new_slot_gas`].
    pub new_slot_gas: u64,
    /// What a rollup takes for publishing one transaction.
    pub l1_fee_wei: U256,
}

impl GasCosts {
    /// Reads the present prices.
    ///
    /// # Errors
    /// When the RPC fails.
    pub async fn read(provider: &DynProvider, new_slot_gas: u64) -> Result<Self, TransportError> {
        let (price, l1_fee_wei) =
            tokio::try_join!(GasPrice::read(provider), l1_fee(provider, TRANSACTION_BYTES))?;
        Ok(Self { price, new_slot_gas, l1_fee_wei })
    }

    /// The wei that transactions cost at the present price.
    #[must_use]
    pub fn expected_wei(self, transactions: GasUse) -> U256 {
        self.wei_at(self.price.present(), transactions)
    }

    /// The wei that an account has to hold for transactions. A sender offers more than the present price, and a node
    /// refuses a transaction whose offer is not covered.
    #[must_use]
    pub fn required_wei(self, transactions: GasUse) -> U256 {
        self.wei_at(self.price.offered(), transactions)
    }

    fn wei_at(self, wei_per_gas: u128, used: GasUse) -> U256 {
        let gas = U256::from(used.gas) + U256::from(used.new_slots) * U256::from(self.new_slot_gas);
        let data_wei = self.l1_fee_wei.saturating_mul(U256::from(used.transactions));
        gas.saturating_mul(U256::from(wei_per_gas)).saturating_add(data_wei)
    }
}

/// The gas for filling a storage slot: about 20,000 under Osaka's rules, and five times that under Amsterdam's. It is the
/// difference between two approvals of an ERC-20 token, which are never sent.
///
/// # Errors
/// When the RPC fails.
pub async fn measure_new_slot_gas(provider: &DynProvider, token: Address) -> Result<u64, TransportError> {
    let (filling, leaving_empty) = tokio::try_join!(
        approval_gas(provider, token, U256::ONE),
        approval_gas(provider, token, U256::ZERO)
    )?;
    Ok(filling.saturating_sub(leaving_empty))
}

async fn approval_gas(provider: &DynProvider, token: Address, amount: U256) -> Result<u64, TransportError> {
    let call = IERC20::approveCall::new((PROBE_ACCOUNT, amount));
    let input = TransactionInput::new(call.abi_encode().into());
    let approval = TransactionRequest::default().from(PROBE_ACCOUNT).to(token).input(input);
    provider.estimate_gas(approval).latest().await
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRANSACTIONS: GasUse = GasUse { transactions: 2, gas: 300_000, new_slots: 5 };
    const OSAKA: GasCosts =
        GasCosts { price: GasPrice { base_fee: 10, tip: 1 }, new_slot_gas: 20_000, l1_fee_wei: U256::ZERO };

    #[test]
    fn an_account_needs_what_its_sender_offers_and_not_only_what_it_pays() {
        assert_eq!(OSAKA.expected_wei(TRANSACTIONS), U256::from(400_000 * 11));
        assert_eq!(OSAKA.required_wei(TRANSACTIONS), U256::from(400_000 * 21));
    }

    #[test]
    fn dearer_storage_counts_for_each_slot_and_a_rollups_fee_for_each_transaction() {
        let amsterdam = GasCosts { new_slot_gas: 110_000, ..OSAKA };
        assert_eq!(amsterdam.expected_wei(TRANSACTIONS), U256::from(850_000 * 11));
        let rollup = GasCosts { l1_fee_wei: U256::from(7), ..OSAKA };
        assert_eq!(rollup.expected_wei(TRANSACTIONS), U256::from(400_000 * 11 + 14));
    }
}
