use super::*;

const START: u64 = 1_000_000;

#[test]
fn a_receipt_has_the_total_of_its_session() {
    for (what, seconds_later, total) in
        [("the same session", SESSION_SECONDS - 1, 30), ("a new session", SESSION_SECONDS, 20)]
    {
        let mut counts = Counts { unsigned_bytes: 10, ..Counts::default() };
        counts.sign(START);
        counts.unsigned_bytes = 20;
        counts.sign(START + seconds_later);
        assert_eq!(counts.signed_bytes, total, "{what}");
    }
}

#[test]
fn a_receipt_is_needed_until_the_holder_confirms_it() {
    let mut counts = Counts::default();
    assert!(!counts.needs_receipt());
    counts.unsigned_bytes = 10;
    counts.sign(START);
    assert!(counts.needs_receipt());
}

#[test]
fn a_claim_is_believed_once_in_the_time_of_a_session() {
    for (seconds_later, believed_claims) in [(SESSION_SECONDS - 1, 1), (SESSION_SECONDS, 2)] {
        let mut counts = Counts::default();
        counts.accept_claim(START);
        counts.accept_claim(START + seconds_later);
        assert_eq!(counts.unsigned_bytes, believed_claims * UNRECEIPTED_BYTES);
    }
}
