//! What transactions cost on a chain at present.

use std::time::{Duration, Instant};

use iono_chain::{GasCosts, measure_new_slot_gas};
use iono_error::{ErrorContext as _, ErrorKind, Result};

use super::Chain;

/// How long a measurement of the gas for a new storage slot is used. Only an upgrade of the chain changes that gas, but
/// a service's controller runs for months and has to notice one.
const MEASUREMENT_LIFE: Duration = Duration::from_secs(iono_time::HOUR);

#[derive(Clone, Copy)]
pub(super) struct SlotMeasurement {
    gas: u64,
    at: Instant,
}

impl Chain {
    /// Reads the prices by which all needs of ether are estimated.
    pub async fn gas_costs(&self) -> Result<GasCosts> {
        let new_slot_gas = self.new_slot_gas().await?;
        GasCosts::read(&self.rpc, new_slot_gas).await.or_fail(ErrorKind::Rpc, "cannot read the price of gas")
    }

    /// The gas for filling a storage slot.
    pub async fn new_slot_gas(&self) -> Result<u64> {
        let last = *self.slot_measurement.lock();
        if let Some(last) = last.filter(|last| last.at.elapsed() < MEASUREMENT_LIFE) {
            return Ok(last.gas);
        }
        let measured = measure_new_slot_gas(&self.rpc, self.book.spon).await;
        let gas = measured.or_fail(ErrorKind::Rpc, "cannot estimate the gas of new storage")?;
        *self.slot_measurement.lock() = Some(SlotMeasurement { gas, at: Instant::now() });
        Ok(gas)
    }
}
