use super::*;

#[test]
fn the_room_for_gas_is_no_room_for_work() {
    let limits = |price, work| Limits { price, work };
    let cases = [
        ("most of the price is gas", limits(5_000, 4), None, limits(10_000, 40)),
        ("gas is free", limits(4, 4), None, limits(8, 8)),
        ("few nodes validate", limits(4, 16), None, limits(16, 16)),
        ("the former limit is enough", limits(5_000, 40), Some(40), limits(10_000, 40)),
        ("it is too low", limits(5_000, 41), Some(40), limits(10_000, 410)),
        ("it is higher than needed", limits(5_000, 4), Some(u128::MAX), limits(10_000, 40)),
    ];
    for (case, needed, former, expected) in cases {
        assert_eq!(needed.with_room(former), expected, "{case}");
    }
}
