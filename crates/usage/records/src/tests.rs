use std::assert_matches;

use alloy_primitives::{B256, U256};

use crate::{Endpoint, FormatError, MONTH, Price, SigningKey, decode, encode};

const DOLLAR: u64 = 100_000_000;
const TERABYTE: u64 = 1_000_000_000_000;
const TOKEN: u128 = 1_000_000_000_000_000_000;

#[test]
fn rent_follows_bytes_time_and_the_worth_of_the_token() {
    let ten_dollars = Price(10 * DOLLAR);
    // The columns are bytes, seconds, the token's price, and the rent.
    let cases = [
        (TERABYTE, MONTH, DOLLAR, 10 * TOKEN),
        (TERABYTE / 2, MONTH, DOLLAR, 5 * TOKEN),
        (TERABYTE, MONTH / 10, DOLLAR, TOKEN),
        (TERABYTE, MONTH, 5 * DOLLAR, 2 * TOKEN),
        (0, MONTH, DOLLAR, 0),
        // The exact rent is 3.86, and is rounded down.
        (1, 1, DOLLAR, 3),
    ];
    for (bytes, seconds, token_price, expected) in cases {
        let rent = ten_dollars.rent(bytes, seconds, token_price.into());
        assert_eq!(rent, U256::from(expected), "{bytes} bytes for {seconds} seconds");
    }
}

#[test]
fn a_price_in_dollars_has_limits() {
    assert_eq!(Price::from_dollars(0.0), Ok(Price(0)));
    assert_eq!(Price::from_dollars(2.5), Ok(Price(250_000_000)));
    for refused in [-1.0, 2e10, f64::NAN] {
        assert!(Price::from_dollars(refused).is_err(), "{refused}");
    }
}

#[test]
fn an_endpoint_has_a_key_a_plain_host_and_a_port() {
    let key = "ab".repeat(32);
    let cases = [
        ("holder.example:443", true),
        ("[2001:db8::1]:443", true),
        ("holder.example", false),
        ("holder.example:65536", false),
        (":443", false),
        ("holder.example/path:443", false),
        ("user@holder.example:443", false),
    ];
    for (address, is_valid) in cases {
        let text = format!("{key}@{address}");
        let written_again = text.parse::<Endpoint>().ok().map(String::from);
        assert_eq!(written_again, is_valid.then_some(text), "{address}");
    }
    assert!("abcd@holder.example:443".parse::<Endpoint>().is_err());
}

#[test]
fn a_record_has_its_version_and_nothing_after_its_end() {
    assert_eq!(encode(&7_u8), [1, 7]);
    assert_eq!(decode::<u8>(&[1, 7]), Ok(7));
    assert_eq!(decode::<u8>(&[2, 7]), Err(FormatError::Version(2)));
    assert_matches!(decode::<u8>(&[1, 7, 0]), Err(FormatError::Invalid(_)));
    assert_matches!(decode::<u8>(&[]), Err(FormatError::Invalid(_)));
}

#[test]
fn a_signature_holds_for_one_key_and_one_hash() {
    let key = SigningKey::random();
    let hash = B256::repeat_byte(1);
    let signature = key.sign(&hash);
    assert_eq!(key.public().verify(&hash, &signature), Ok(()));
    assert_eq!(key.public().verify(&B256::ZERO, &signature), Err(FormatError::Signature));
    assert_eq!(SigningKey::random().public().verify(&hash, &signature), Err(FormatError::Signature));
}
