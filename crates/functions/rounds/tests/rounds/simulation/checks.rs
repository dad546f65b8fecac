//! What must hold after a round. Liars can sign anything, so every report is checked that they could complete.

use alloy_primitives::keccak256;
use iono_rounds::{Body, NodeResult, Report, Status, quorum};

use super::liar::Lie;
use super::plan::{Function, Network};
use super::world::World;
use crate::keys::{RULES, output};

pub(super) fn check(world: &World) {
    let plan = &world.plan;
    let counting =
        world.votes.iter().filter(|(_, voters)| voters.count() + plan.liars.len() >= quorum(plan.nodes));
    let reports: Vec<&Report> = counting.map(|(report, _)| report).collect();
    for node in plan.honest().iter() {
        let outcome = world.nodes[node].round.outcome().expect("it has ended");
        assert!(reports.contains(&&outcome.report), "too few honest votes for {outcome:?}");
        assert_eq!(keccak256(&outcome.output), outcome.report.output);
    }
    for report in &reports {
        check_result(world, report);
        check_bill(world, report);
        check_pay(world, report);
    }
    let mut results = reports.iter().filter(|report| report.status != Status::Disagreed);
    if plan.rules().deviation.is_none()
        && let Some(first) = results.next()
    {
        assert!(results.all(|report| report.output == first.output), "two results count");
    }
}

fn check_result(world: &World, report: &Report) {
    let plan = &world.plan;
    if report.status == Status::Disagreed {
        let is_possible = matches!(plan.function, Function::Random(..)) || plan.network == Network::Broken;
        return assert!(is_possible, "liars have caused {report:?}");
    }
    assert_eq!(report.status, if plan.function == Function::Failing { Status::Failed } else { Status::Ok });
    let value = |answer: &NodeResult| i64::from_be_bytes(answer.output[24..].try_into().expect("32 bytes"));
    let values: Vec<i64> = world.answers.iter().map(value).collect();
    let has_hash = |value: i64| keccak256(output(value)) == report.output;
    let is_right = match (plan.rules().deviation, values.iter().min(), values.iter().max()) {
        (Some(_), Some(least), Some(most)) => (*least..=*most).any(has_hash),
        _ => values.iter().copied().any(has_hash),
    };
    assert!(is_right, "a wrong result counts: {report:?}");
}

fn check_bill(world: &World, report: &Report) {
    let units = || world.answers.iter().map(|answer| answer.units);
    let requests = || world.answers.iter().map(|answer| answer.requests);
    let bill = |units: Option<u32>, requests: Option<u32>| {
        RULES.prices.bill(units.unwrap_or(0), requests.unwrap_or(0))
    };
    let honest = bill(units().min(), requests().min())..=bill(units().max(), requests().max());
    assert!(honest.contains(&report.bill), "the bill is outside {honest:?}: {report:?}");
}

fn check_pay(world: &World, report: &Report) {
    let is_timely = world.plan.network == Network::Timely;
    let has_result = report.status != Status::Disagreed;
    for (index, node) in world.nodes.iter().enumerate() {
        let is_paid = report.paid.contains(index);
        assert!(!is_paid || report.revealed.contains(index));
        if let Some(liar) = &node.liar {
            assert!(!(is_paid && has_result && liar.does(Lie::WrongAnswer)), "the minority {index} is paid");
            // One that equivocates may have committed to its own output in time.
            let has_copied = liar.does(Lie::Copy) && (has_result || !liar.does(Lie::Equivocate));
            assert!(!(is_paid && is_timely && has_copied), "the copy of {index} is paid: {report:?}");
        } else if is_timely {
            let Some(Body::Reveal(reveal)) = node.saved.as_ref().map(|saved| &saved.body) else {
                panic!("node {index} is left out: {report:?}");
            };
            let agrees = match world.plan.function {
                Function::Random(_, Some(_)) if has_result => continue,
                Function::Random(_, None) if has_result => keccak256(&reveal.answer.output) == report.output,
                _ => true,
            };
            assert_eq!(is_paid, agrees, "the pay of node {index}: {report:?}");
        }
    }
}
