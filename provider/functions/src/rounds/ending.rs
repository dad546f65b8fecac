//! Decides how the nodes are paid when a round has ended, with an outcome or without one, and how long the round stays
//! open afterwards.
//!
//! A *request* is made on the chain and has reserved its price there, so a transaction has to end it in any case. A
//! *signed* call comes over HTTP and gets its answer there, so it is only counted, and settled later with many others.
//! A *trigger* needs a transaction only if it has something to deliver.
//!
//! In a round each node shows its answer to the others in a message, its *reveal*. The *report* is the agreed result,
//! with the bill and the nodes to pay.

use std::time::Duration;

use iono_rounds::{Kind, Outcome, Report, Status};

/// How long an ended round still answers nodes that are behind, and notices false reveals.
const LINGER: Duration = Duration::from_secs(30);
/// How long an ended round stays open if it may hold large reveals, whose memory is needed for other calls.
const LINGER_IF_LARGE: Duration = Duration::from_secs(3);
/// The most bytes of an output that counts as small.
const SMALL_OUTPUT_BYTES: usize = 16 << 10;

/// How the nodes get their pay for a call.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Ending {
    /// No transaction ends the call. The node counts this report in its ledger, and settles later.
    Count(Report),
    /// A transaction delivers the report and pays. A request without a report has to be ended there too.
    OnChain,
    /// Nobody is paid, and nothing was reserved.
    Unpaid,
}

pub(super) fn ending(kind: Kind, outcome: Option<&Outcome>) -> Ending {
    match (kind, outcome) {
        (Kind::Request, _) => Ending::OnChain,
        (Kind::Signed | Kind::Trigger, None) => Ending::Unpaid,
        (Kind::Signed, Some(outcome)) => Ending::Count(outcome.report),
        (Kind::Trigger, Some(outcome)) if is_silent(outcome) => Ending::Count(outcome.report),
        (Kind::Trigger, Some(_)) => Ending::OnChain,
    }
}

/// Whether a trigger's outcome needs no delivery. An empty output is how a conditional trigger says that there is
/// nothing to deliver.
pub(crate) fn is_silent(outcome: &Outcome) -> bool {
    outcome.report.status == Status::Ok && outcome.output.is_empty()
}

/// How long a round stays open after its end.
pub(super) fn linger(kind: Kind, outcome: Option<&Outcome>) -> Duration {
    // Only an agreed output tells how large the reveals are. Those of calls on the chain are always small.
    let has_small_output = outcome.is_some_and(|outcome| {
        outcome.report.status != Status::Disagreed && outcome.output.len() <= SMALL_OUTPUT_BYTES
    });
    if kind != Kind::Signed || has_small_output { LINGER } else { LINGER_IF_LARGE }
}

#[cfg(test)]
mod tests;
