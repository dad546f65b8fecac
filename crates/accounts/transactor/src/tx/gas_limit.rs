//! Chooses a transaction's gas limit: the node's estimate, with room for what can change before its block.

use alloy::primitives::U256;
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use iono_bindings::IERC20;
use iono_error::Result;

use super::{Sender, Step};

/// The percent that a gas limit adds to the estimate: the state may change between estimate and block.
const GAS_MARGIN_PERCENT: u64 = 30;
/// A call's gas limit also has room for this many new storage slots; see [`Sender::extra_gas`].
const EXTRA_SLOTS: u64 = 2;
/// Bounds on the gas that is assumed for one new storage slot, whatever the RPC estimates.
const MIN_SLOT_GAS: u64 = 25_000;
const MAX_SLOT_GAS: u64 = 500_000;
/// The gas of a transaction that does nothing.
const BASE_GAS: u64 = 21_000;
/// Each gas limit gets a random addition below this. So two equal transactions have different hashes, and a node
/// that reports "already known" means this very transaction.
const GAS_JITTER: u64 = 10_000;

impl Sender {
    /// Simulates a transaction, and returns its estimate with a margin.
    pub(super) async fn gas_limit(&self, step: &Step, request: &TransactionRequest) -> Result<u64> {
        let rpc = &self.chain.rpc;
        // A transfer of ether writes no storage, and an account that is being emptied cannot hold gas for that.
        let is_call = !step.input.is_empty();
        let extra_gas = async { if is_call { self.extra_gas().await } else { 0 } };
        let (estimate, extra) = tokio::join!(rpc.estimate_gas(request.clone()).into_future(), extra_gas);
        match estimate {
            Ok(gas) => {
                let margin = gas.saturating_mul(GAS_MARGIN_PERCENT) / 100 + extra;
                Ok(iono_chain::gas_limit(gas, margin + rand::random_range(0..GAS_JITTER)))
            }
            Err(error) if error.as_error_resp().is_none() => Err(self
                .explain(step, &error)
                .await
                .hint("nothing was sent: try again, or name another --rpc")),
            Err(error) => Err(self.explain(step, &error).await),
        }
    }

    /// The gas that a call's limit gets beyond its margin in percent: what two new storage slots cost on this chain. A
    /// lease's bill that is zero at the estimate may be positive a second later, and the call then writes two slots of
    /// a ledger. Unused gas is not paid.
    async fn extra_gas(&self) -> u64 {
        // Nobody has an allowance for their own tokens, so this fills a new slot. It is never sent.
        let spon = IERC20::new(self.chain.book.spon, &self.chain.rpc);
        let probe = spon.approve(self.address(), U256::ONE).from(self.address()).estimate_gas().await;
        // Without the base cost of a transaction, the estimate is about the price of one new slot.
        let slot_gas = probe.unwrap_or(0).saturating_sub(BASE_GAS);
        slot_gas.clamp(MIN_SLOT_GAS, MAX_SLOT_GAS) * EXTRA_SLOTS
    }
}
