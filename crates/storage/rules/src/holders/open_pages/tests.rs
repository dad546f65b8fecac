use alloy_primitives::B256;

use super::*;

#[test]
fn a_stalled_sample_of_removed_data_stays_open() {
    let pieces = vec![Piece { root: B256::repeat_byte(1), size: 1 }];
    let page = Page { pieces, questions: Questions::from_seed(B256::ZERO, 0) };
    for (what, result, stays_open) in [
        ("the audit has timed out", None, true),
        ("a request got no answer", Some(AuditResult::Unanswered), true),
        ("all is shown", Some(AuditResult::Passed), false),
        ("a loss is admitted", Some(AuditResult::Failed), false),
    ] {
        let mut pages = OpenPages::default();
        pages.note_asked(ProviderId(1), page.clone());
        // Another holder's answer changes nothing.
        pages.note_audit_result(ProviderId(2), AuditResult::Passed);
        if let Some(result) = result {
            pages.note_audit_result(ProviderId(1), result);
        }
        assert_eq!(pages.unanswered(ProviderId(1)).as_ref(), stays_open.then_some(&page), "{what}");
    }
}
