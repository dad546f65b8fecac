use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;

use super::*;

fn exclusions(patterns: &[&str]) -> Exclusions {
    Exclusions::new(&Vec::from_iter(patterns.iter().map(|pattern| (*pattern).to_owned()))).unwrap()
}

fn keys(plan: &Plan) -> Vec<&str> {
    plan.items.iter().map(|item| item.name.key()).collect()
}

#[test]
fn patterns_are_those_of_gitignore() {
    let exclusions = exclusions(&["*.tmp", "!keep.tmp", "/top", "./logs", "cache/", "#*#"]);
    for (path, is_folder, expected) in [
        ("a/b.tmp", false, true),
        ("a/keep.tmp", false, false),
        ("top/a", false, true),
        ("a/top", false, false),
        ("logs/a", false, true),
        ("a/logs", true, false),
        ("a/cache", true, true),
        ("a/cache", false, false),
        ("cache/keep.tmp", false, true),
        ("#draft#", false, true),
        ("/etc/a", false, false),
    ] {
        assert_eq!(exclusions.cover(Path::new(path), is_folder), expected, "{path}");
    }
    assert!(Exclusions::new(&["{a".to_owned()]).is_err());
}

#[test]
fn a_pattern_is_used_once_it_has_decided_about_a_path() {
    let patterns = ["*.tmp", "!keep.tmp", "./logs", "cache", "cache/", "*.bak"];
    let exclusions = exclusions(&patterns);
    for path in ["a.tmp", "keep.tmp", "logs/a", "cache"] {
        exclusions.clone().cover(Path::new(path), false);
    }
    assert_eq!(patterns.map(|pattern| exclusions.has_used(pattern)), [true, true, true, true, false, false]);
}

#[test]
fn the_names_of_one_file_get_one_id_and_a_name_elsewhere_is_a_loss() {
    let item = |path: &str, number, names| Item {
        path: Path::new("top").join(path),
        kind: Kind::File,
        size: 0,
        name: ObjectName::new("bucket", path).unwrap(),
        has_escaped_key: false,
        hard_link: None,
        shared_inode: Some(SharedInode { id: (1, number), names }),
    };
    let items = vec![item("a", 7, 2), item("b", 8, 3), item("c", 9, 2), item("d/a", 7, 2), item("d/b", 8, 3)];
    let mut plan = Plan { items, ..Plan::default() };
    plan.find_hard_links(Path::new("top"));

    let link = |path, first_path| Some(HardLink::new(Path::new(path), Path::new(first_path), 2));
    let expected = [link("a", "a"), link("b", "b"), None, link("d/a", "a"), link("d/b", "b")];
    assert_eq!(Vec::from_iter(plan.items.iter().map(|item| item.hard_link)), expected);
    assert!(plan.losses.into_reasons()[0].starts_with("a hard link of top/b and 1 more: "));
}

#[test]
fn only_an_archive_has_links_and_folders() {
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    std::fs::create_dir(path("empty")).unwrap();
    std::fs::create_dir(path("cache")).unwrap();
    std::fs::write(path("cache/a"), "").unwrap();
    std::fs::write(path("file"), "").unwrap();
    std::os::unix::fs::symlink("cache", path("link")).unwrap();
    let plan = |to: &str, archive| {
        let options = UploadOptions { archive, ..UploadOptions::default() };
        Plan::of_folder(folder.path(), &to.parse().unwrap(), &exclusions(&["cache"]), &options)
    };

    assert_eq!(keys(&plan("bucket/to", true)), ["to/", "to/empty/", "to/file", "to/link"]);
    assert_eq!(keys(&plan("bucket", true)), ["empty/", "file", "link"]);
    let plain = plan("bucket/to", false);
    assert_eq!(keys(&plain), ["to/file"]);
    assert_eq!(plain.skipped.len(), 1);
    assert!(plain.accounts_for("to/link/a/b") && !plain.accounts_for("to/file/a"));
    assert_eq!(plain.present_keys, plan("bucket/to", true).present_keys);
}

#[test]
fn a_name_that_can_have_no_key_fails_alone() {
    let folder = tempfile::tempdir().unwrap();
    let long = "x".repeat(200);
    for name in [b"a".as_slice(), b"caf\xe9", "caf\u{f7e9}".as_bytes(), long.as_bytes()] {
        std::fs::write(folder.path().join(OsStr::from_bytes(name)), "").unwrap();
    }
    let to = ObjectName::new("bucket", &"y".repeat(900)).unwrap();
    let plan = Plan::of_folder(folder.path(), &to, &exclusions(&[]), &UploadOptions::default());
    assert_eq!(Vec::from_iter(plan.items.iter().map(|item| item.has_escaped_key)), [false, true]);
    assert!(
        plan.failed[0].ends_with("another file has the key that stands for its name"),
        "{:?}",
        plan.failed
    );
    assert!(plan.failed[1].ends_with("a key has at most 1,024 bytes"), "{:?}", plan.failed);
}
