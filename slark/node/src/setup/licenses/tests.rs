use super::*;

#[test]
fn the_owners_licenses_are_used_before_any_are_bought() {
    let set = |licenses: &[u32]| licenses.iter().copied().collect::<BTreeSet<u32>>();
    for (used, unused, total, to_bind, to_buy) in [
        (set(&[]), set(&[]), None, set(&[]), 0),
        (set(&[1]), set(&[4, 5]), None, set(&[4, 5]), 0),
        (set(&[]), set(&[]), Some(3), set(&[]), 3),
        (set(&[1]), set(&[4]), Some(3), set(&[4]), 1),
        (set(&[1]), set(&[4, 5, 6]), Some(3), set(&[4, 5]), 0),
        (set(&[1, 2, 3]), set(&[4]), Some(3), set(&[]), 0),
        (set(&[1, 2, 3]), set(&[]), Some(2), set(&[]), 0),
    ] {
        let plan = LicensePlan::decide(used.clone(), &unused, &LicenseArgs { licenses: total, tier: 1 });
        assert_eq!(plan, LicensePlan { used, to_bind, to_buy, tier: 1 }, "{unused:?} {total:?}");
    }
}
