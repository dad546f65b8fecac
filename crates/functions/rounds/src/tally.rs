//! Steps 9 to 11: the report that follows from a set of reveals.

use alloy::primitives::{B256, Bytes, keccak256};

use crate::deviation::lower_median;
use crate::message::Reveal;
use crate::node_result::NodeResult;
use crate::nodes::{quorum, tolerated};
use crate::report::{Report, Status};
use crate::rules::Setup;
use crate::signing::hash;
use crate::tolerance::Tolerance;

/// A reveal that opens its commitment.
#[derive(Clone, Copy)]
pub(crate) struct Revealed<'a> {
    pub(crate) node: usize,
    pub(crate) reveal: &'a Reveal,
    /// The hash by which the lists in reveals name this reveal's commit.
    pub(crate) entry: B256,
    pub(crate) digest: B256,
}

/// The result of a call, before it is billed.
struct TallyResult<'a> {
    status: Status,
    output: Bytes,
    /// The reveals that share the result. After a disagreement, all do.
    agreeing: Vec<Revealed<'a>>,
}

/// The report with its output; `None` while that is open. `expected` nodes may still reveal.
pub(crate) fn tally(setup: &Setup, reveals: &[Revealed<'_>], expected: usize) -> Option<(Report, Bytes)> {
    let rules = &setup.rules;
    let nodes = setup.keys.len();
    let tolerance = Tolerance::of(rules.deviation, setup.output.as_ref());
    let TallyResult { status, output, agreeing } = verdict(tolerance, nodes, reveals, expected)?;
    let median = |usage: fn(&NodeResult) -> u32| {
        lower_median(agreeing.iter().map(|one| usage(&one.reveal.answer)).collect())
    };
    // Before the first honest reveal, more honest nodes than this have closed their lists. So a copy is
    // missing in them.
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

fn verdict<'a>(
    tolerance: Option<Tolerance<'_>>,
    nodes: usize,
    reveals: &[Revealed<'a>],
    expected: usize,
) -> Option<TallyResult<'a>> {
    if reveals.len() < quorum(nodes) {
        return None;
    }
    if let Some(tolerance) = tolerance
        && let Some(near) = near_median(tolerance, reveals)
        && near.agreeing.len() >= quorum(nodes)
    {
        return Some(near);
    }
    let equal = largest_equal_group(reveals);
    if equal.len() >= quorum(nodes) {
        let answer = &equal[0].reveal.answer;
        let status = if answer.is_error { Status::Failed } else { Status::Ok };
        return Some(TallyResult { status, output: answer.output.clone(), agreeing: equal });
    }
    // With a deviation, any further reveal can move the median to where a quorum is near it.
    let could_reach_quorum = tolerance.is_some() || equal.len() + expected >= quorum(nodes);
    if expected > 0 && could_reach_quorum {
        return None;
    }
    // Fewer than a third cannot cause this, so the function does, and its caller pays.
    Some(TallyResult { status: Status::Disagreed, output: Bytes::new(), agreeing: reveals.to_vec() })
}

/// The median of the outputs, with the reveals that are near it, however few they are.
fn near_median<'a>(tolerance: Tolerance<'_>, reveals: &[Revealed<'a>]) -> Option<TallyResult<'a>> {
    let succeeded = reveals.iter().filter(|one| !one.reveal.answer.is_error);
    let outputs: Vec<&[u8]> = succeeded.clone().map(|one| &one.reveal.answer.output[..]).collect();
    let median = tolerance.median(&outputs)?;
    let near =
        succeeded.filter(|one| tolerance.allows(&median, &one.reveal.answer.output)).copied().collect();
    Some(TallyResult { status: Status::Ok, output: median.into(), agreeing: near })
}

fn largest_equal_group<'a>(reveals: &[Revealed<'a>]) -> Vec<Revealed<'a>> {
    let group = |first: &Revealed<'a>| {
        let NodeResult { is_error, output, .. } = &first.reveal.answer;
        let is_equal = |one: &&Revealed<'a>| {
            one.reveal.answer.is_error == *is_error && one.reveal.answer.output == *output
        };
        reveals.iter().filter(is_equal).copied().collect::<Vec<_>>()
    };
    reveals.iter().map(group).max_by_key(Vec::len).unwrap_or_default()
}
