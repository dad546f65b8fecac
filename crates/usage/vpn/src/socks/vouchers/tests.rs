use iono_vpn_protocol::wire::State;

use super::*;

#[test]
fn a_voucher_is_for_the_lower_count_if_that_is_not_signed_yet() {
    let usage = Usage { state: State::Active, used: 100, limit: 1_000, signed: 40, devices: Vec::new() };
    for (counted, expected) in [(30, None), (40, None), (41, Some(41)), (150, Some(100))] {
        assert_eq!(bytes_to_sign(counted, &usage), expected, "{counted}");
    }
}

#[test]
fn the_exits_count_is_accepted_only_as_far_as_an_honest_exit_can_be_ahead() {
    let cases =
        [(90, Some(100)), (100 + MAX_LEAD_BYTES, Some(100 + MAX_LEAD_BYTES)), (101 + MAX_LEAD_BYTES, None)];
    for (stated, expected) in cases {
        assert_eq!(accepted_count(100, stated), expected, "{stated}");
    }
}
