use std::fs::File;
use std::path::Path;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

#[test]
fn any_attributes_are_read_back_and_a_cut_header_is_none() {
    let mut random = StdRng::seed_from_u64(1);
    for _ in 0..1_000 {
        let attributes = Attributes {
            mode: random.random(),
            user_id: random.random(),
            group_id: random.random(),
            modified_seconds: random.random(),
            modified_nanoseconds: random.random_range(0..NANOSECONDS_PER_SECOND),
        };
        let header = attributes.to_header();
        assert_eq!(Attributes::parse(&header), Some(attributes));
        assert_eq!(Attributes::parse(&format!("{header} later")), Some(attributes));
        let cut = random.random_range(0..=header.rfind(' ').unwrap());
        assert_eq!(Attributes::parse(&header[..cut]), None, "{header} up to {cut}");
    }
    assert_eq!(Attributes::parse("100644 0 0 1 1000000000"), None);
}

#[test]
fn a_program_runs_as_its_owner_only_if_it_has_got_that_owner() {
    let attributes = Attributes::parse("106755 7 7 0 0").unwrap();
    assert_eq!(attributes.permissions(true), 0o6_755);
    assert_eq!(attributes.permissions(false), 0o755);
}

#[test]
fn a_link_gets_its_time_and_leaves_its_target_alone() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("file");
    let link = folder.path().join("link");
    std::fs::write(&file, "").unwrap();
    std::os::unix::fs::symlink(&file, &link).unwrap();
    let read = |path: &Path| Attributes::of_file(&path.symlink_metadata().unwrap());

    let of_file =
        Attributes { mode: 0o100_640, modified_seconds: -5, modified_nanoseconds: 7, ..read(&file) };
    of_file.set_mode_and_time(File::open(&file).unwrap(), true).unwrap();
    let of_link = Attributes { modified_seconds: 1_000, ..read(&link) };
    of_link.set_time_of_link(File::open(folder.path()).unwrap(), "link").unwrap();

    assert!(of_link.is_link());
    assert_eq!(read(&link), of_link);
    assert_eq!(read(&file), of_file);
}
