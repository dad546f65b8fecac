//! Commands that send one transaction and report what they set.

use iono_client::Result;
use iono_client::tx::{Step, StepReceipt};
use serde::Serialize;

use crate::context::Context;
use crate::output::Report;

/// A result with the transactions that led to it.
#[derive(Serialize)]
struct Sent<T> {
    #[serde(flatten)]
    result: T,
    transactions: Vec<StepReceipt>,
}

/// Sends a command's only step; reports `text`, and `result` with the transaction.
pub(super) async fn send_only(
    context: &Context,
    step: Step,
    result: impl Serialize,
    text: impl Into<String>,
) -> Result<Report> {
    let transactions = vec![context.client().await?.send(step).await?];
    Ok(Report::new(&Sent { result, transactions }, text))
}
