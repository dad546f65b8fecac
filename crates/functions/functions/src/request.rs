//! Calls by a transaction of the account.

use std::time::Duration;

use alloy::primitives::{Address, Bytes};
use iono_bindings::IFunctionBook;
use iono_client::{Error, ErrorKind, Result};
use iono_rounds::{NodeSet, Status};

use crate::function::Function;
use crate::result::CallResult;

const POLL: Duration = Duration::from_millis(300);
/// Blocks that are read again, since an RPC may be late with their logs.
const OVERLAP: u64 = 12;

impl Function {
    /// Requests on the chain, and waits for the end. After the deadline it takes the reserve back.
    pub async fn request(&self, payer: Option<Address>, input: Bytes) -> Result<CallResult> {
        let (version, client) = (self.version(self.info.current).await?, self.client());
        let payer = match payer {
            Some(payer) => payer,
            None => client.address().await?,
        };
        let call = IFunctionBook::requestCall { id: self.id, payer, version: version.id, input };
        let receipt = client.send(self.functions.step("request", "request the call", &call)).await?;
        let requested = receipt.event::<IFunctionBook::Requested>();
        let requested =
            requested.ok_or_else(|| Error::new(ErrorKind::Rpc, "the receipt shows no request"))?;
        let (deadline, mut from) =
            (requested.details.time + u64::from(version.record.terms.timeout), receipt.block);
        let ended = loop {
            let (head, now) = client.chain().head().await?;
            if let Some((ended, _)) =
                self.events::<IFunctionBook::CallEnded>(Some(requested.call), from).await?.pop()
            {
                break ended;
            }
            if now > deadline {
                let call = IFunctionBook::expireCall { call: requested.details.clone() };
                let sent = client.send(self.functions.step("expire", "end the overdue call", &call)).await;
                // A node may have been first.
                match self
                    .events::<IFunctionBook::CallEnded>(Some(requested.call), receipt.block)
                    .await?
                    .pop()
                {
                    Some((ended, _)) => break ended,
                    None => drop(sent?),
                }
            }
            from = from.max(head.saturating_sub(OVERLAP));
            tokio::time::sleep(POLL).await;
        };
        let status = Status::from_number(ended.report.status).unwrap_or(Status::Expired);
        let (paid, price) = (NodeSet(ended.report.paid), self.token.amount(ended.price));
        Ok(CallResult::new(ended.call, &version, (status, paid), ended.report.output, price))
    }
}
