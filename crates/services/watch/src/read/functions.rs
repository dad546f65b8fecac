//! Reads the findings of the account's functions.

use futures::future::try_join_all;
use iono_client::{Client, Result};
use iono_functions::Functions;

use crate::observation::Function;

/// Which findings are read.
#[derive(Debug, Clone, Copy)]
pub(super) enum Part {
    /// The findings of the leases and the nodes.
    Nodes,
    /// The findings of the budgets, which only the chain's logs list.
    Budgets,
}

pub(super) async fn read(client: &Client, part: Part) -> Result<Vec<Function>> {
    // This fails only in a market without functions.
    let Ok(functions) = Functions::of(client) else { return Ok(Vec::new()) };
    let mut own = functions.own().await?;
    own.retain(|function| function.row().state != "closed");
    let readings: Vec<_> = own.iter().map(|function| read_one(function, part)).collect();
    try_join_all(readings).await
}

async fn read_one(function: &iono_functions::Function, part: Part) -> Result<Function> {
    let findings = match part {
        Part::Nodes => function.findings().await?,
        Part::Budgets => function.findings_of_budgets().await?,
    };
    Ok(Function { name: function.name(), findings })
}
