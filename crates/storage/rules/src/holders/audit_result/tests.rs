use iono_storage_api::Code;

use super::*;

#[test]
fn only_an_answer_can_fail_an_audit() {
    for (code, result) in [
        (Code::Unavailable, AuditResult::Unanswered),
        (Code::ReceiptNeeded, AuditResult::Unanswered),
        (Code::Invalid, AuditResult::Failed),
        (Code::Damaged, AuditResult::Failed),
        (Code::UnknownPiece, AuditResult::Failed),
        (Code::UnknownVault, AuditResult::Failed),
    ] {
        assert_eq!(AuditResult::of_refusal(&code.because("")), result, "{code:?}");
    }
}

#[test]
fn silence_hides_no_failure_and_is_no_pass() {
    assert_eq!(AuditResult::Failed.max(AuditResult::Unanswered), AuditResult::Failed);
    assert_eq!(AuditResult::Passed.max(AuditResult::Unanswered), AuditResult::Unanswered);
}
