use alloy_primitives::B256;

use super::Destination::{File, Folder, Outside};
use super::*;

#[test]
fn objects_stay_within_the_target_folder() {
    for (key, size, expected) in [
        ("notes/a/b", 1, File("to/a/b".into())),
        ("notes/empty", 0, File("to/empty".into())),
        ("notes/a/", 0, Folder("to/a".into())),
        ("notes/", 0, Folder("to".into())),
        ("notes/a/", 1, Outside),
        ("notes/../a", 1, Outside),
        ("notes/../", 0, Outside),
        ("notes//etc/a", 1, Outside),
        ("notes/./a", 1, Outside),
        ("notes/a\0", 1, Outside),
    ] {
        let name = ObjectName::new("bucket", key).unwrap();
        let entry = Entry { name, size, modified: 0, hash: B256::ZERO, etag: String::new() };
        assert_eq!(destination_in_tree(&entry, "notes/", Path::new("to"), false), expected, "{key:?}");
    }
}

#[test]
fn a_single_object_keeps_the_last_part_of_its_key() {
    for (key, expected) in [("a/b", File("to/b".into())), ("b", File("to/b".into())), ("a/..", Outside)] {
        assert_eq!(destination_in_folder(key, Path::new("to"), false), expected, "{key}");
    }
}

#[test]
fn a_folder_that_cannot_be_created_fails_the_download() {
    let to = tempfile::tempdir().unwrap();
    std::fs::write(to.path().join("taken"), "a file").unwrap();
    for is_archive in [true, false] {
        let mut tally = Tally::default();
        for name in ["taken", "free"] {
            tally.add(create_folder(to.path(), to.path().join(name), is_archive, None));
        }
        let failure = tally.finish().unwrap_err();
        assert!(failure.message.contains("cannot create the folder"), "{failure}");
        assert!(to.path().join("free").is_dir());
    }
}
