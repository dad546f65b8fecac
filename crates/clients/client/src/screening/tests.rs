use iono_primitives::attributes::Compliance::{self, Hipaa, Soc2};
use rand::SeedableRng as _;
use rand::rngs::StdRng;

use super::ProviderFilter::{Allowed, Anyone, Denied};
use super::*;

#[test]
fn naming_a_provider_overrules_only_what_the_tenant_has_not_asked_for() {
    let objections = BTreeMap::from([
        (1, Objection::NotAttested),
        (2, Objection::WrongGpu),
        (3, Objection::OwnMark),
        (4, Objection::OthersMarks),
    ]);
    for (filter, wants_verified, barred, doubted) in [
        (Anyone, false, vec![1, 2, 3], vec![4]),
        (Denied(vec![2, 4]), false, vec![1, 3], vec![]),
        (Allowed(vec![1, 2, 3, 4]), false, vec![1], vec![2, 3, 4]),
        (Allowed(vec![2, 3]), true, vec![2], vec![3]),
        (Allowed(vec![5]), true, vec![], vec![]),
    ] {
        let screening = Screening::decide(objections.clone(), &filter, wants_verified);
        assert_eq!(Vec::from_iter(screening.barred.0.into_keys()), barred, "{filter:?}");
        assert_eq!(Vec::from_iter(screening.doubted.0.into_keys()), doubted, "{filter:?}");
    }
}

#[test]
fn marked_providers_are_drawn_by_their_chance_and_not_by_the_number_of_marks() {
    let mut rng = StdRng::seed_from_u64(1);
    for (left_out_chance, expected) in [(0.0, 0..1), (0.5, 4_800..5_200), (0.9, 8_800..9_200)] {
        let mut marks = FalseEnds::default();
        marks.owners = 1_000;
        marks.left_out_chance = left_out_chance;
        let drawn = draw(&(1..=10_000).map(|id| (id, marks)).collect(), &mut rng).len();
        assert!(expected.contains(&drawn), "{drawn} at a chance of {left_out_chance}");
    }
}

#[test]
fn ends_for_abuse_leave_a_provider_out_by_chance_and_never_bar_it() {
    let ends = AbuseEnds { ended: 10, leases: 20, left_out_chance: 0.4 };
    let providers = (1..=10_000).map(|id| (id, ends)).collect();
    let drawn = draw_for_abuse_ends(&providers, &mut StdRng::seed_from_u64(1));
    let screening = Screening::decide(drawn, &Anyone, true);
    assert!(screening.barred.0.is_empty());
    assert!((3_800..4_200).contains(&screening.doubted.0.len()), "{}", screening.doubted.0.len());
}

#[test]
fn an_attestation_has_to_cover_all_that_is_ordered() {
    let tiers = |gpu, standards: &[Compliance]| Attributes {
        gpu,
        compliance: standards.iter().copied().collect(),
        ..Attributes::default()
    };
    for (attested, wanted, expected) in [
        (tiers(0, &[]), tiers(0, &[]), false),
        (tiers(0, &[Soc2]), tiers(0, &[]), true),
        (tiers(9, &[Soc2]), tiers(0, &[Hipaa]), false),
        (tiers(7, &[Hipaa]), tiers(8, &[Hipaa]), false),
        (tiers(8, &[Soc2, Hipaa]), tiers(8, &[Hipaa]), true),
    ] {
        assert_eq!(covers(attested.packed(), wanted.packed()), expected, "{attested} for {wanted}");
    }
}

#[test]
fn attested_changes_neither_the_order_nor_the_providers_manifest() {
    let plain = Manifest::from_text(include_str!("../../../../../examples/hello.yaml"));
    let attested =
        Manifest::from_text(plain.text.replace("pricing:", "attributes: {attested: true}\n      pricing:"));
    assert!(iono_manifest::requires_attestation(&attested.text));
    assert!(!iono_manifest::requires_attestation(
        &attested.text.replace("attested: true", "attested: false")
    ));
    assert!(!iono_manifest::requires_attestation(&plain.text));
    let with = attested.parse().unwrap();
    let without = plain.parse().unwrap();
    assert!(with.warnings.is_empty(), "{:?}", with.warnings);
    assert_eq!(with.order(), without.order());
    assert_eq!(attested.resolve(&with).unwrap(), plain.resolve(&without).unwrap());
}
