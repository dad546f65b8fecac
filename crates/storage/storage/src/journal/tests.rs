use iono_primitives::ProviderId;

use super::*;

#[test]
fn three_holders_that_only_claim_a_conflict_make_no_fork() {
    let refused = |provider, code: Code| Refused {
        provider: ProviderId(provider),
        refusal: code.because("so it says"),
    };
    let mut refusals: Vec<_> = (1..=3).map(|provider| refused(provider, Code::Conflict)).collect();
    refusals.push(refused(4, Code::UnknownVault));
    let synced = Synced::after(refusals);
    assert_eq!(synced.count_refusals(Code::Conflict), 0);
    assert_eq!(synced.count_refusals(Code::UnknownVault), 1);
}
