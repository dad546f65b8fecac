use super::*;

#[test]
fn the_weights_of_two_eras_say_who_comes_and_goes() {
    let cases = [
        (Weights { now: 0, next: 0 }, "not in the set"),
        (Weights { now: 0, next: 5 }, "in the set from era 8 on"),
        (Weights { now: 5, next: 0 }, "in the set until this era ends"),
        (Weights { now: 5, next: 6 }, "in the set"),
    ];
    for (weights, text) in cases {
        assert_eq!(describe_seat(weights, 7), text);
    }
}
