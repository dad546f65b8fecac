//! The archives of folders, as senders of good and of bad will make them.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use iono_sharing::Header;
use iono_sharing::archive::{END, Entry, unpack};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use tar::EntryType;

/// The head of an entry that passes no check of the library. A link leads to the folder above.
fn head(kind: EntryType, path: &str, size: u64) -> Vec<u8> {
    let mut header = tar::Header::new_gnu();
    header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
    header.set_link_name("..").unwrap();
    header.set_entry_type(kind);
    header.set_mode(0o6777);
    header.set_mtime(u64::MAX);
    header.set_size(size);
    header.set_cksum();
    header.as_bytes().to_vec()
}

#[test]
fn a_file_keeps_its_long_name_its_time_and_whether_it_runs() {
    let root = tempfile::tempdir().unwrap();
    let name = "ü".repeat(127);
    let file = Entry::file(5, 0o4700, 1_000);
    let folder_head = Entry::folder(0).head(Path::new("top")).unwrap();
    let file_head = file.head(&Path::new("top").join(&name)).unwrap();
    let archive = [&folder_head[..], &file_head, b"hello", file.padding(), END].concat();
    assert_eq!(unpack(&archive[..], &root.path().join("to")).unwrap(), 5);

    let path = root.path().join("to").join(name);
    assert_eq!(std::fs::read(&path).unwrap(), b"hello");
    assert_eq!(path.metadata().unwrap().mtime(), 1_000);
    assert_eq!(path.metadata().unwrap().mode() & 0o7700, 0o700);
}

#[test]
fn what_no_sender_of_good_will_packs_is_refused() {
    for (archive, expected) in [
        (head(EntryType::Regular, "top/../file", 0), "not allowed"),
        (head(EntryType::Regular, "../file", 0), "not allowed"),
        (head(EntryType::Regular, "top/file", 1), "cut short"),
        (head(EntryType::Regular, "top/file", 0).repeat(2), "exists"),
        (head(EntryType::Symlink, "top/link", 0), "a link"),
        (head(EntryType::Link, "top/link", 0), "a link"),
        (head(EntryType::GNUSparse, "top/holes", 0), "special file"),
        (head(EntryType::XHeader, "top/more", 1 << 32), "special file"),
        (head(EntryType::GNULongName, "name", 1 << 32), "too long"),
        (head(EntryType::Directory, "top", 0).repeat(100_002), "more than 100,000"),
    ] {
        let root = tempfile::tempdir().unwrap();
        let error = unpack(&archive[..], &root.path().join("to")).unwrap_err().to_string();
        assert!(error.contains(expected), "{error} lacks {expected}");
    }
}

#[test]
fn no_archive_writes_beside_its_target() {
    let mut random = StdRng::seed_from_u64(1);
    let kinds = [EntryType::Regular, EntryType::Directory, EntryType::Symlink];
    for _ in 0..300 {
        let root = tempfile::tempdir().unwrap();
        let starts = ["top", "top/a", "top/.", "top/..", "top/a/..", "..", root.path().to_str().unwrap()];
        let mut archive = Vec::new();
        for _ in 0..random.random_range(1..4) {
            let path = format!("{}/a", starts.choose(&mut random).unwrap());
            archive.extend(head(*kinds.choose(&mut random).unwrap(), &path, 0));
        }
        let _ = unpack(&archive[..], &root.path().join("to"));
        assert_eq!(root.path().read_dir().unwrap().count(), 1);
        let made = root.path().join("to/a").symlink_metadata();
        assert!(!made.is_ok_and(|made| made.is_symlink() || made.mode() & 0o4000 != 0));
    }
}

#[test]
fn any_folder_gets_a_name_that_a_header_takes() {
    for (name, expected) in [("a", "a"), ("..", "_."), ("", "folder"), (&"€".repeat(85), &"€".repeat(83))]
    {
        let header = Header::of_folder(name, 0);
        assert!(Header::check_name(&header.name).is_ok() && header.folder_name().is_some());
        assert_eq!(header.file_name(), expected);
    }
    assert_eq!(Header { name: "a.tar".to_owned(), size: 0 }.folder_name(), None);
}
