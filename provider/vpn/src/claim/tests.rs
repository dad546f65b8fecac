use alloy::primitives::Address;
use iono_vpn_protocol::Mode;

use super::*;
use crate::record::tests::{channel, record};

#[test]
fn the_exit_redeems_what_is_worth_the_gas_and_all_at_the_end() {
    let running = Stage::Running { min_redeem: U256::from(10) };
    let cases = [
        (29_u64, running, None, false),
        (30, running, Some(30_u64), false),
        (19, Stage::Ended, None, true),
        (20, Stage::Ended, None, true),
        (21, Stage::Ended, Some(21), true),
    ];
    let channel = Channel { paid: U256::from(20), ..channel() };
    for (owed, stage, redeem, close) in cases {
        let expected = Claim { redeem: redeem.map(U256::from), close };
        assert_eq!(decide(U256::from(owed), &channel, stage), expected, "{owed}");
    }
}

#[test]
fn nothing_is_claimed_from_a_closed_missing_or_foreign_channel() {
    let cases = [
        (channel(), true),
        (Channel { closesAt: U256::ONE, ..channel() }, true),
        (Channel { closed: true, ..channel() }, false),
        (Channel::default(), false),
        (Channel { signer: Address::repeat_byte(2), ..channel() }, false),
    ];
    for (channel, expected) in cases {
        assert_eq!(is_claimable(&record(Mode::Metered), &channel), expected);
    }
}
