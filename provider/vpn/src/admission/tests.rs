use alloy::primitives::Address;
use iono_vpn_protocol::Mode;

use super::*;
use crate::record::tests::{channel, record};

/// The tests' pass has a price of 1,000 and a limit of 100.
fn asking(min_price: u64, min_limit: u64) -> Requirements {
    Requirements {
        is_token_enabled: true,
        min_price: U256::from(min_price),
        min_limit: U256::from(min_limit),
    }
}

#[test]
fn a_pass_is_served_if_it_pays_enough_and_can_always_be_closed() {
    let cases = [
        (asking(1_000, 100), Ok(Admission::Serve)),
        (asking(1_001, 100), Err(Rejection::PriceOrToken)),
        (asking(1_000, 101), Err(Rejection::LimitTooLow)),
        (Requirements { is_token_enabled: false, ..asking(1, 1) }, Err(Rejection::PriceOrToken)),
    ];
    let record = record(Mode::Metered);
    for (requirements, expected) in cases {
        let decide = |purpose| admit(&record, record.terms.salt(), &channel(), purpose, &requirements);
        assert_eq!(decide(Purpose::Use), expected);
        assert_eq!(decide(Purpose::Close), Ok(Admission::OnlyClose));
    }
}

#[test]
fn fund_and_channel_must_be_those_of_the_terms() {
    let signed_by_user = Channel { signer: Address::repeat_byte(2), ..channel() };
    let cases = [
        (Mode::Metered, signed_by_user.clone(), Err(Rejection::OtherTerms)),
        (Mode::Verified, signed_by_user, Ok(Admission::Serve)),
        (Mode::Metered, Channel { closesAt: U256::ONE, ..channel() }, Ok(Admission::OnlyClose)),
        (Mode::Metered, Channel { closed: true, ..channel() }, Ok(Admission::OnlyClose)),
    ];
    for (mode, channel, expected) in cases {
        let record = record(mode);
        let decide = |salt| admit(&record, salt, &channel, Purpose::Use, &asking(1, 1));
        assert_eq!(decide(record.terms.salt()), expected);
        assert_eq!(decide(B256::ZERO), Err(Rejection::OtherTerms));
    }
}
