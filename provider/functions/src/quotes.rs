//! Keeps what one version repays for gas, so that a burst of calls costs one request to the chain.

use std::time::{Duration, Instant};

use alloy::primitives::B256;
use anyhow::Result;
use iono_bindings::{FunctionVersion, GasQuote};
use iono_function_protocol::gas::{GasPrice, Meter};
use parking_lot::Mutex;

/// How long a quote is used while the gas price stays the same.
const QUOTE_LIFE: Duration = Duration::from_secs(12);

pub(crate) struct Quotes {
    pub(crate) meter: Meter,
    version: B256,
    last: Mutex<Option<Kept>>,
}

#[derive(Clone)]
struct Kept {
    quote: GasQuote,
    gas_price: GasPrice,
    read_at: Instant,
}

impl Quotes {
    pub(crate) fn new(meter: Meter, version: B256) -> Self {
        Self { meter, version, last: Mutex::default() }
    }

    pub(crate) async fn at(&self, record: &FunctionVersion, gas_price: GasPrice) -> Result<GasQuote> {
        let last = self.last.lock().clone();
        if let Some(last) =
            last.filter(|last| last.gas_price == gas_price && last.read_at.elapsed() < QUOTE_LIFE)
        {
            return Ok(last.quote);
        }
        let quote = self.meter.quote(self.version, record, gas_price).await?;
        *self.last.lock() = Some(Kept { quote: quote.clone(), gas_price, read_at: Instant::now() });
        Ok(quote)
    }
}
