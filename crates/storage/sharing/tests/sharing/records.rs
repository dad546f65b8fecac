//! Properties of the records, with fixed seeds.

use alloy_primitives::B256;
use iono_sharing::{Content, Header, Link, LinkKey, Site, SiteFile, SiteName};
use iono_vault::{Extent, encode};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::any_input;

fn content() -> Content {
    let extent = |byte, range| Extent { root: B256::repeat_byte(byte), range };
    Content { size: 100, extents: vec![extent(1, 10..60), extent(2, 0..66)] }
}

fn link() -> Link {
    let key = LinkKey([1; 32]);
    let header = key.seal(&Header { name: "a".into(), size: 100 }).unwrap();
    Link {
        header,
        sealed_key: [1; 60].into(),
        verifier: key.verifier(),
        content: content(),
        downloads: 1,
        lifetime: 1,
    }
}

fn site() -> Site {
    let file =
        |path: &str| SiteFile { path: path.into(), hash: B256::ZERO, key: [1; 32], content: content() };
    Site { name: "blog".parse().unwrap(), version: 1, daily_traffic: 1, files: vec![file("a/b"), file("c")] }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn changed_records_are_refused_or_whole(changes: Vec<(usize, u8)>) {
        for mut bytes in [encode(&link()), encode(&site())] {
            for (at, byte) in &changes {
                let at = at % bytes.len();
                let old = std::mem::replace(&mut bytes[at], *byte);
                any_input::read(&bytes);
                bytes[at] = old;
            }
        }
    }

    #[test]
    fn any_text_is_read_safely(
        text in r"(?s).{0,80}|[a-z.-]{0,34}|https?://[a-z:\[\].@]{1,9}/l/[0-9a-f]{24}#[A-Z]{42}A",
    ) {
        any_input::read(text.as_bytes());
    }

    #[test]
    fn a_range_is_located_byte_for_byte(start in 0..130_u64, end in 0..130_u64) {
        let bytes = |extents: Vec<Extent>| {
            Vec::from_iter(extents.into_iter().flat_map(|extent| extent.range.map(move |at| (extent.root, at))))
        };
        let all = bytes(content().extents).into_iter().take(end as usize).skip(start as usize);
        prop_assert_eq!(bytes(content().locate(&(start..end))), Vec::from_iter(all));
    }

    #[test]
    fn a_changed_header_is_refused(at in 0..280_usize, bit in 0..8_u8) {
        let mut sealed = link().header.to_vec();
        sealed[at] ^= 1_u8 << bit;
        prop_assert!(LinkKey([1; 32]).open(&sealed).is_err());
    }
}

#[test]
fn records_keep_their_limits() {
    assert!(link().check().is_ok() && site().check().is_ok());
    let short = Content { size: 101, ..content() };
    for link in [
        Link { downloads: 0, ..link() },
        Link { lifetime: u64::MAX, ..link() },
        Link { content: short, ..link() },
    ] {
        assert!(link.check().is_err(), "{link:?}");
    }
    for path in ["/a", "../a", "a//b", "\\a", "a\n", "c"] {
        let mut site = site();
        site.files[0].path = path.into();
        assert!(site.check().is_err(), "{path}");
    }
    assert!(Site::check_size(std::iter::repeat_n(("a", 1), Site::MAX_FILES + 1)).is_err());
}

#[test]
fn no_other_vault_has_the_same_address() {
    let name: SiteName = "blog".parse().unwrap();
    let one = B256::repeat_byte(1);
    let other = B256::repeat_byte(2);
    assert!(name.label(one) != name.label(other) && link().id(one) != link().id(other));
}

#[test]
fn a_domain_has_one_spelling() {
    let parse = |text: &str| text.parse::<iono_sharing::DomainName>().ok().map(String::from);
    assert_eq!(parse("WWW.Example.com.").unwrap(), "www.example.com");
    assert_eq!(parse("bücher.example").unwrap(), "xn--bcher-kva.example");
    let too_long = format!("{}example", "a.".repeat(120));
    for text in [
        "",
        "com",
        "192.0.2.1",
        "*.a.example",
        "a..example",
        "-a.example",
        "../a.json",
        "a.example:1",
        &too_long,
    ] {
        assert_eq!(parse(text), None, "{text}");
    }
}
