//! What gas and dollars are worth in the smallest unit of a payment token.

use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::U256;
use alloy::providers::Provider as _;
use anyhow::{Context as _, Result};
use iono_chain::Rpc;
use iono_host::node::HostNode;
use parking_lot::Mutex;

/// How long a gas price is used before it is read again.
const GAS_PRICE_LIFE: Duration = Duration::from_secs(12);
const WEI_PER_NATIVE_TOKEN: u64 = 10_u64.pow(18);
const ATTODOLLARS_PER_DOLLAR: u64 = 10_u64.pow(18);
/// The market states a token's price in units of 1e-8 dollars.
const ATTODOLLARS_PER_PRICE_UNIT: u64 = 10_u64.pow(10);

pub(crate) struct Prices {
    host: Arc<HostNode>,
    rpc: Rpc,
    last_gas_price: Mutex<Option<GasPrice>>,
}

#[derive(Clone, Copy)]
struct GasPrice {
    wei: u128,
    read_at: Instant,
}

impl Prices {
    pub(crate) fn new(host: Arc<HostNode>, rpc: Rpc) -> Self {
        Self { host, rpc, last_gas_price: Mutex::default() }
    }

    /// What this much gas costs now.
    pub(crate) async fn gas_cost(&self, gas: u64, token: u16) -> Result<U256> {
        let wei_per_gas = self.gas_price().await?;
        self.value_of_wei(U256::from(gas) * U256::from(wei_per_gas), token)
    }

    /// What one of the chain's native tokens is worth, by the setting `functions.native_price`.
    pub(crate) fn one_native_token(&self, token: u16) -> Result<U256> {
        self.value_of_wei(U256::from(WEI_PER_NATIVE_TOKEN), token)
    }

    pub(crate) fn one_dollar(&self, token: u16) -> Result<U256> {
        self.value_of_attodollars(U256::from(ATTODOLLARS_PER_DOLLAR), token)
    }

    async fn gas_price(&self) -> Result<u128> {
        let last = *self.last_gas_price.lock();
        if let Some(last) = last.filter(|last| last.read_at.elapsed() < GAS_PRICE_LIFE) {
            return Ok(last.wei);
        }
        let wei = self.rpc.provider().get_gas_price().await?;
        *self.last_gas_price.lock() = Some(GasPrice { wei, read_at: Instant::now() });
        Ok(wei)
    }

    fn value_of_wei(&self, wei: U256, token: u16) -> Result<U256> {
        let native_price = self.host.config().functions.native_price.0;
        let attodollars = wei.saturating_mul(native_price) / U256::from(WEI_PER_NATIVE_TOKEN);
        self.value_of_attodollars(attodollars, token)
    }

    fn value_of_attodollars(&self, attodollars: U256, token: u16) -> Result<U256> {
        let listed = self.host.view().tokens.get(usize::from(token)).copied();
        let listed = listed.context("the token is not known yet")?;
        let units_per_token = U256::from(10).pow(U256::from(listed.decimals));
        let attodollars_per_token = U256::from(listed.price.max(1)) * U256::from(ATTODOLLARS_PER_PRICE_UNIT);
        Ok(attodollars.saturating_mul(units_per_token) / attodollars_per_token)
    }
}
