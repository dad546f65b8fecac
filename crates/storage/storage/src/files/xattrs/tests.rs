use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

const LARGEST_VALUE_BYTES: usize = 64 << 10;

fn random_xattrs(random: &mut StdRng) -> Xattrs {
    let mut xattrs = Xattrs::default();
    for _ in 0..random.random_range(0..5) {
        let name = (0..random.random_range(1..=MAX_NAME_BYTES)).map(|_| random.random_range(1..=u8::MAX));
        let name = OsString::from_vec(name.collect());
        let value = (0..random.random_range(0..300)).map(|_| random.random()).collect();
        xattrs.0.insert(name, value);
    }
    xattrs
}

#[test]
fn any_extended_attributes_are_read_back_and_only_short_ones_are_served() {
    let mut random = StdRng::seed_from_u64(1);
    for _ in 0..500 {
        let xattrs = random_xattrs(&mut random);
        let (name, text) = xattrs.to_header();
        assert_eq!(name == HEADER, text.len() <= MAX_SERVED_BYTES);
        assert_eq!(Xattrs::parse(&text), Some(xattrs));
    }
}

#[test]
fn a_changed_header_gives_only_names_that_the_system_takes() {
    let mut random = StdRng::seed_from_u64(2);
    for _ in 0..500 {
        let mut text = random_xattrs(&mut random).to_header().1;
        let place = random.random_range(0..text.len());
        text.replace_range(place..=place, ["", " ", ":", "A", "AAAAAAAA", "é"][random.random_range(0..6)]);
        for name in Xattrs::parse(&text).unwrap_or_default().0.keys() {
            assert!(!name.is_empty() && name.len() <= MAX_NAME_BYTES, "{text}");
            assert!(!name.as_bytes().contains(&0), "{text}");
        }
    }
    let too_long = field(OsStr::new("user.a"), &vec![0; MAX_HEADER_BYTES]);
    for damaged in ["", ":", "AA==:", "YQ==", "YQ==:?", &too_long] {
        assert_eq!(Xattrs::parse(damaged), None);
    }
}

#[test]
fn an_attribute_that_is_too_much_or_unreadable_is_lost_alone() {
    let names = ["user.d", "user.c", "user.b", "user.a", "user.shut", "user.gone", "security.large"];
    let (kept, losses) = Xattrs::gather(names.map(OsString::from).to_vec(), |name| match name.to_str() {
        Some("user.shut") => Err(io::ErrorKind::PermissionDenied.into()),
        Some("user.gone") => Ok(None),
        Some("user.d") => Ok(Some(Vec::new())),
        _ => Ok(Some(vec![0; LARGEST_VALUE_BYTES])),
    });
    assert_eq!(Vec::from_iter(kept.0.keys()), ["security.large", "user.a", "user.b", "user.d"]);
    assert_eq!(losses.len(), 2, "{losses:?}");
    assert_eq!(Xattrs::parse(&kept.to_header().1), Some(kept));
}

#[test]
fn an_attribute_that_the_system_refuses_is_a_loss() {
    let file = tempfile::tempfile().unwrap();
    let name_that_no_system_takes = OsString::from("x".repeat(MAX_NAME_BYTES + 1));
    let xattrs = Xattrs(BTreeMap::from([(name_that_no_system_takes, Vec::new())]));
    assert_eq!(xattrs.apply(Inode::Open(&file)).len(), 1);
}
