use super::*;

#[test]
fn a_commitment_ends_with_good_use_or_with_its_time() {
    let commitment = Commitment { threshold_bp: 7_000, until: 500 };
    for (utilisation_bp, now, has_ended) in [(6_999, 499, false), (7_000, 499, true), (0, 500, true)] {
        assert_eq!(commitment.has_ended(utilisation_bp, now), has_ended, "{utilisation_bp} at {now}");
    }
}
