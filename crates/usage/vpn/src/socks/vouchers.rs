//! Signs for a verified pass: never more than both ends have counted.

use iono_client::Result;
use iono_metered::peer::{PATIENCE, Peer};
use iono_metered::{Code, Refusal};
use reqwest::Method;

use crate::pass::Pass;
use crate::wire::Usage;

const COUNT: &str = "count.json";

impl Pass {
    /// The bytes of all runs of `socks` on this machine.
    pub(crate) fn counted(&self) -> Result<u64> {
        Ok(self.folder.read(COUNT)?.unwrap_or_default())
    }

    pub(super) fn save_count(&self, bytes: u64) -> Result<()> {
        self.folder.write(COUNT, &bytes)
    }

    pub(crate) async fn pay(&self, counted: u64) -> Result<Usage, Refusal> {
        let (terms, usage) = (&self.record.terms, self.usage().await?);
        let bytes = counted.min(usage.used);
        if bytes <= usage.signed {
            return Ok(usage);
        }
        let total = terms.cost(bytes).saturating_to();
        let voucher = self.book.vouchers().sign(&self.signer, terms.channel(self.id()), total, total);
        let voucher = voucher.map_err(|error| Code::Invalid.because(error))?;
        Peer::json(self.request(Method::POST, "/vouchers").json(&voucher), PATIENCE).await
    }
}
