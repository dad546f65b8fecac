//! Sends transactions, and reports them in the words of a proposal.

use alloy::primitives::U256;
use iono_client::governance::Call;
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Result};
use serde::Serialize;

/// What governance has changed.
#[derive(Debug, Clone, Serialize)]
pub struct Changes {
    /// Each transaction in the words that voters would read.
    pub changes: Vec<String>,
    /// The transactions that were sent.
    pub transactions: Vec<StepReceipt>,
}

/// Describes the steps before it sends them, since a description can name the value that a step replaces.
pub(crate) async fn send_described(client: &Client, steps: Vec<Step>) -> Result<Changes> {
    let as_call = |step: &Step| Call { to: step.to, ether: U256::ZERO, data: step.input.clone() };
    let calls: Vec<Call> = steps.iter().map(as_call).collect();
    let changes = client.governance().await?.describe(&calls).await?;
    let sender = client.sender().await?;
    let transactions = sender.send_each(steps).await?;
    sender.finish()?;
    Ok(Changes { changes, transactions })
}
