use alloy::primitives::aliases::U96;

use super::*;

#[test]
fn only_present_and_later_emission_counts() {
    let step = |from_era, wei: u64| EmissionStep { fromEra: from_era, perEra: U96::from(wei) };
    let schedule = [step(2, 900), step(10, 100), step(20, 300), step(30, 200)];
    for (era, wei) in [(1, 900_u64), (9, 900), (10, 300), (30, 200)] {
        assert_eq!(highest_coming_emission(&schedule, era), U256::from(wei), "era {era}");
    }
    assert_eq!(highest_coming_emission(&[], 5), U256::ZERO);
}

#[test]
fn the_first_limit_has_whole_eras_and_a_part_of_the_supply() {
    let per_era = U256::from(100);
    let supply = U256::from(5_000);
    for (era_seconds, wei) in [(DAY, 4_600_u64), (7 * DAY, 800), (90 * DAY, 200)] {
        assert_eq!(first_limit(per_era, U256::from(era_seconds), supply), U256::from(wei), "{era_seconds}");
    }
}
