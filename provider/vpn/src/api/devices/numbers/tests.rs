use super::*;

/// Of 65,000 numbers, 40,000 are reserved for 10,000 passes.
#[test]
fn a_pass_with_many_devices_leaves_the_reserve_to_others() {
    for (by_all_passes, by_this_pass, expected) in [(25_000, 4, true), (25_001, 4, false), (64_999, 3, true)]
    {
        let in_use = NumbersInUse { by_all_passes, by_this_pass };
        assert_eq!(may_take_another(&in_use, 10_000), expected, "{by_all_passes}");
    }
}
