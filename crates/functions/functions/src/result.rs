//! How a call has ended, for its caller.

use alloy::primitives::{B256, Bytes};
use iono_client::{Amount, Error, ErrorKind, Result};
use iono_rounds::{Call, NodeSet, Outcome, Status};
use serde::Serialize;

use crate::function::Version;

/// How a call has ended, with its output and its price.
#[derive(Debug, Clone, Serialize)]
pub struct CallResult {
    /// The call's id.
    pub call: B256,
    /// How the call ended.
    pub status: Status,
    /// The output, or the text of the error.
    pub output: Bytes,
    /// The output as text, if it is UTF-8.
    pub text: Option<String>,
    /// What the budget pays.
    pub price: Amount,
    /// The providers whose nodes agreed in time, and so are paid.
    pub paid: Vec<u32>,
    /// The providers of all other nodes.
    pub unpaid: Vec<u32>,
    /// For a call over HTTP: what the nodes have signed. [`CallResult::verify_input`] encodes it for the contract.
    pub proof: Option<Proof>,
}

/// The proof of a result, which a contract can verify.
#[derive(Debug, Clone, Serialize)]
pub struct Proof {
    /// The call that the result belongs to.
    pub call: Call,
    /// The report with its signatures.
    #[serde(flatten)]
    pub outcome: Outcome,
}

impl CallResult {
    pub(crate) fn new(
        call: B256,
        version: &Version,
        status: Status,
        paid: NodeSet,
        output: Bytes,
        price: Amount,
    ) -> Self {
        let providers = |is_paid: bool| {
            let nodes = version.record.nodes.iter().enumerate();
            nodes.filter(|(node, _)| paid.contains(*node) == is_paid).map(|(_, node)| node.provider).collect()
        };
        let text = std::str::from_utf8(&output).ok().map(str::to_owned);
        Self {
            call,
            status,
            output,
            text,
            price,
            paid: providers(true),
            unpaid: providers(false),
            proof: None,
        }
    }

    /// Turns every status but [`Status::Ok`] into an error, which names the call and its price.
    pub fn ok(self) -> Result<Self> {
        let failure = |kind: ErrorKind, why: &str| {
            Error::new(kind, format!("{why} (call {}, {})", self.call, self.price))
        };
        match self.status {
            Status::Ok => Ok(self),
            Status::Failed => {
                let text = String::from_utf8_lossy(&self.output).trim().replace(char::is_control, " ");
                Err(failure(ErrorKind::Workload, &format!("the function failed: {text}"))
                    .hint("`iono fn logs` has details"))
            }
            Status::Disagreed => Err(failure(ErrorKind::Workload, "the nodes disagree on the output")
                .hint("`iono fn try` shows what differs; numbers may need a `deviation` in `output`")),
            Status::Expired => Err(failure(ErrorKind::Timeout, "the call expired without a report")
                .hint("`iono fn show` says which nodes are lost, and `iono fn repair` replaces them")),
        }
    }
}
