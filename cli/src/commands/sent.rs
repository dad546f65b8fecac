//! The report of a command that has sent one transaction.

use iono_client::tx::StepReceipt;
use iono_economy::Sent;
use serde::Serialize;

use crate::output::Report;

/// Reports `text` to people. The JSON has the fields of `result`, and the transaction.
pub(super) fn report(receipt: StepReceipt, result: impl Serialize, text: impl Into<String>) -> Report {
    Report::new(&Sent { result, transactions: vec![receipt] }, text)
}
