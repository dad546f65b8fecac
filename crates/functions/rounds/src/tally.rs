//! Steps 9 to 11: the report that follows from a set of reveals.

use alloy::primitives::{B256, Bytes, keccak256};

use crate::answer::Answer;
use crate::deviation::{Deviation, lower_median};
use crate::message::Reveal;
use crate::nodes::{quorum, tolerated};
use crate::report::{Report, Status};
use crate::rules::Rules;
use crate::signing::hash;

/// A reveal that opens its commitment.
#[derive(Clone, Copy)]
pub(crate) struct Revealed<'a> {
    pub(crate) node: usize,
    pub(crate) reveal: &'a Reveal,
    /// How lists name its commit.
    pub(crate) entry: B256,
    pub(crate) digest: B256,
}

/// The report with its output; `None` while that is open. `expected` nodes may still reveal.
pub(crate) fn tally(
    rules: &Rules,
    nodes: usize,
    reveals: &[Revealed<'_>],
    expected: usize,
) -> Option<(Report, Bytes)> {
    if reveals.len() < quorum(nodes) {
        return None;
    }
    let near = rules.deviation.and_then(|deviation| near_median(deviation, reveals));
    let (status, output, agreeing) = match near.filter(|(_, agreeing)| agreeing.len() >= quorum(nodes)) {
        Some((median, agreeing)) => (Status::Ok, median, agreeing),
        None => {
            let equal = largest_equal_group(reveals);
            let Answer { is_error, output, .. } = &equal[0].reveal.answer;
            if equal.len() >= quorum(nodes) {
                (if *is_error { Status::Failed } else { Status::Ok }, output.clone(), equal)
            } else if expected == 0 || (rules.deviation.is_none() && equal.len() + expected < quorum(nodes)) {
                // Fewer than a third cannot cause this, so the function does, and its caller pays.
                (Status::Disagreed, Bytes::new(), reveals.to_vec())
            } else {
                return None;
            }
        }
    };
    let median = |usage: fn(&Answer) -> u32| {
        lower_median(agreeing.iter().map(|one| usage(&one.reveal.answer)).collect())
    };
    // Before the first honest reveal, more honest nodes than this have closed their lists. So a copy is missing in them.
    let was_in_time = |one: &&Revealed<'_>| {
        reveals.iter().filter(|other| other.reveal.list[one.node] != one.entry).count() <= tolerated(nodes)
    };
    let report = Report {
        status,
        output: keccak256(&output),
        bill: rules.prices.bill(median(|answer| answer.units), median(|answer| answer.requests)),
        revealed: reveals.iter().map(|one| one.node).collect(),
        paid: agreeing.iter().filter(was_in_time).map(|one| one.node).collect(),
        transcript: hash(&reveals.iter().map(|one| one.digest).collect::<Vec<_>>()),
    };
    Some((report, output))
}

fn near_median<'a>(deviation: Deviation, reveals: &[Revealed<'a>]) -> Option<(Bytes, Vec<Revealed<'a>>)> {
    let succeeded = reveals.iter().filter(|one| !one.reveal.answer.is_error);
    let outputs: Vec<&[u8]> = succeeded.clone().map(|one| &one.reveal.answer.output[..]).collect();
    let median = Deviation::median(&outputs)?;
    let near =
        succeeded.filter(|one| deviation.allows(&median, &one.reveal.answer.output)).copied().collect();
    Some((median.into(), near))
}

fn largest_equal_group<'a>(reveals: &[Revealed<'a>]) -> Vec<Revealed<'a>> {
    let group = |first: &Revealed<'a>| {
        let Answer { is_error, output, .. } = &first.reveal.answer;
        let is_equal = |one: &&Revealed<'a>| {
            one.reveal.answer.is_error == *is_error && one.reveal.answer.output == *output
        };
        reveals.iter().filter(is_equal).copied().collect::<Vec<_>>()
    };
    reveals.iter().map(group).max_by_key(Vec::len).unwrap_or_default()
}
