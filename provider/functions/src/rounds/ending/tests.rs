use alloy::primitives::{B256, Bytes};
use iono_rounds::{NodeSet, Signatures};

use super::*;

fn outcome(status: Status, output_bytes: usize) -> Outcome {
    let nodes = NodeSet(0b1111);
    Outcome {
        report: Report {
            status,
            output: B256::ZERO,
            bill: 1,
            revealed: nodes,
            paid: nodes,
            transcript: B256::ZERO,
        },
        output: vec![0; output_bytes].into(),
        quorum: Signatures { signers: nodes, signatures: Bytes::new() },
    }
}

#[test]
fn signed_calls_and_silent_triggers_are_counted() {
    let empty = outcome(Status::Ok, 0);
    let filled = outcome(Status::Ok, 1);
    let disagreed = outcome(Status::Disagreed, 0);
    let cases = [
        (Kind::Request, Some(&empty), Ending::OnChain),
        (Kind::Request, None, Ending::OnChain),
        (Kind::Trigger, Some(&empty), Ending::Count(empty.report)),
        (Kind::Trigger, Some(&filled), Ending::OnChain),
        (Kind::Trigger, Some(&disagreed), Ending::OnChain),
        (Kind::Trigger, None, Ending::Unpaid),
        (Kind::Signed, Some(&filled), Ending::Count(filled.report)),
        (Kind::Signed, Some(&disagreed), Ending::Count(disagreed.report)),
        (Kind::Signed, None, Ending::Unpaid),
    ];
    for (kind, outcome, expected) in cases {
        assert_eq!(ending(kind, outcome), expected, "{kind:?} {outcome:?}");
    }
}

#[test]
fn a_round_that_may_hold_large_reveals_closes_soon() {
    let cases = [
        (Kind::Request, None, LINGER),
        (Kind::Signed, Some(outcome(Status::Ok, SMALL_OUTPUT_BYTES)), LINGER),
        (Kind::Signed, Some(outcome(Status::Ok, SMALL_OUTPUT_BYTES + 1)), LINGER_IF_LARGE),
        (Kind::Signed, Some(outcome(Status::Disagreed, 0)), LINGER_IF_LARGE),
        (Kind::Signed, None, LINGER_IF_LARGE),
    ];
    for (kind, outcome, expected) in cases {
        assert_eq!(linger(kind, outcome.as_ref()), expected);
    }
}
