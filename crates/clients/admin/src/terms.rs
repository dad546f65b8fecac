//! The market's terms. An order copies them when it is created, so a change does not affect running leases.

use iono_bindings::IPaymentTokens;
pub use iono_bindings::TermsWord;
use iono_client::governance::terms::{apply, read};
use iono_client::tx::{Step, StepReceipt};
use iono_client::{Client, Result};

/// The terms after a change.
#[derive(Debug, Clone)]
pub struct TermsSet {
    /// All terms.
    pub terms: TermsWord,
    /// The transaction that was sent.
    pub receipt: StepReceipt,
}

/// Terms that were changed by their names.
#[derive(Debug, Clone)]
pub struct TermsChanged {
    /// The changes in words.
    pub description: String,
    /// The terms after the change, with the transaction.
    pub set: TermsSet,
}

/// Gives terms new values by their names, in one transaction.
pub async fn change(client: &Client, values: &[(&str, u32)]) -> Result<TermsChanged> {
    let mut terms = read(client.chain()).await?;
    let description = apply(&mut terms, values)?;
    Ok(TermsChanged { description, set: send(client, terms).await? })
}

/// Lets new orders be matched by a version of the weights.
pub async fn use_policy(client: &Client, version: u16) -> Result<TermsSet> {
    let terms = read(client.chain()).await?;
    send(client, TermsWord { policy: version, ..terms }).await
}

async fn send(client: &Client, terms: TermsWord) -> Result<TermsSet> {
    let contract = client.chain().book.payment_tokens;
    let call = IPaymentTokens::setTermsCall { terms: terms.packed()[0] };
    let receipt = client.send(Step::new("set_terms", "change the market's terms", contract, &call)).await?;
    Ok(TermsSet { terms, receipt })
}
