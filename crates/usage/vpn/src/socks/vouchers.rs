//! Signs for a verified pass: never more than both ends have counted.

#[cfg(test)]
mod tests;

use iono_client::size::format_bytes;
use iono_client::{Error, ErrorKind, Result};
use iono_metered::peer::{PEER_TIMEOUT, Peer};
use iono_metered::{Code, ServiceError};
use iono_vpn_protocol::wire::{CREDIT_BYTES, Usage};
use reqwest::Method;

use crate::pass::Pass;

const COUNT: &str = "count.json";
/// How far an honest exit's count can be ahead of this machine's. The exit stops `CREDIT_BYTES` beyond the last
/// voucher. Half as much again allows for what its connections are writing at that moment.
const MAX_LEAD_BYTES: u64 = CREDIT_BYTES * 3 / 2;

impl Pass {
    /// The bytes of all runs of `socks` on this machine.
    pub(crate) fn counted(&self) -> Result<u64> {
        Ok(self.folder.read(COUNT)?.unwrap_or_default())
    }

    pub(super) fn save_count(&self, bytes: u64) -> Result<()> {
        self.folder.write(COUNT, &bytes)
    }

    /// Asks the exit for its count, and returns the count that this machine goes on with.
    pub(super) async fn accept_count_of_exit(&self, counted: u64) -> Result<u64> {
        let stated = self.usage().await.map_err(|error| self.failure(&error))?.used;
        accepted_count(counted, stated).ok_or_else(|| {
            let why = format!("the exit counts {} more than this machine", format_bytes(stated - counted));
            Error::new(ErrorKind::Provider, why).hint("it overstates: end the pass with `iono vpn close`")
        })
    }

    /// Sends a voucher if more is owed, given that this machine has counted so many bytes.
    pub(crate) async fn pay(&self, counted: u64) -> Result<Usage, ServiceError> {
        let usage = self.usage().await?;
        let Some(bytes) = bytes_to_sign(counted, &usage) else { return Ok(usage) };
        let terms = &self.record.terms;
        let total = terms.cost(bytes).saturating_to();
        let traffic = total;
        let voucher = self.book.vouchers().sign(&self.signer, terms.channel(self.id()), total, traffic);
        let voucher = voucher.map_err(|error| Code::Invalid.because(error))?;
        Peer::json(self.request(Method::POST, "/vouchers").json(&voucher), PEER_TIMEOUT).await
    }
}

/// The bytes that both ends have counted, or `None` if the exit has a voucher for them.
fn bytes_to_sign(counted: u64, at_exit: &Usage) -> Option<u64> {
    let agreed = counted.min(at_exit.used);
    (agreed > at_exit.signed).then_some(agreed)
}

/// The higher of this machine's count and the one that the exit states, or `None` if the exit must be overstating.
fn accepted_count(counted: u64, stated: u64) -> Option<u64> {
    let is_plausible = stated <= counted.saturating_add(MAX_LEAD_BYTES);
    is_plausible.then_some(counted.max(stated))
}
