//! The rules for ranges and origins.

use iono_sharing_server::{Wanted, parse_range};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::any_range;
use crate::server::settings;

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_range_is_read_safely(header in r"(?s).{0,80}|bytes=[0-9]{0,22}-[0-9]{0,22}") {
        any_range::read(&header);
    }
}

#[test]
fn ranges_follow_the_standard() {
    let parts =
        [("0-0", 0..1), ("2-", 2..10), ("-3", 7..10), ("-30", 0..10), ("5-99999999999999999999999", 5..10)];
    for (text, range) in parts {
        assert_eq!(parse_range(&format!("bytes={text}"), 10), Wanted::Part(range));
    }
    assert_eq!(["bytes=10-", "bytes=-0"].map(|text| parse_range(text, 10)), [const { Wanted::Outside }; 2]);
    assert_eq!(
        ["bytes=3-2", "bytes=0-1,3-4", "bytes=-"].map(|text| parse_range(text, 10)),
        [const { Wanted::All }; 3]
    );
}

#[test]
fn links_cannot_have_the_origin_of_a_site() {
    let is_accepted = |(links, sites)| settings(links, sites).check().is_ok();
    let good =
        [("https://links.example", "https://sites.example"), ("http://localhost:1", "http://s.localhost:1")];
    assert_eq!(good.map(is_accepted), [true; 2]);
    let bad = [
        ("https://a.example", "https://a.example"),
        ("https://links.a.example", "https://a.example:8443"),
        ("http://links.example", "https://sites.example"),
        ("https://links.example/path", "https://sites.example"),
        ("https://links.example", "https://192.0.2.1"),
    ];
    assert_eq!(bad.map(is_accepted), [false; 5]);
}
