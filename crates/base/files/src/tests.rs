use std::assert_matches;
use std::fs;

use super::*;

#[test]
fn content_and_mode_are_replaced_together() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("key.json");
    fs::write(&path, "old").unwrap();
    replace(&path, 0o600, b"new").unwrap();
    assert_eq!(fs::read(&path).unwrap(), b"new");
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
}

#[test]
fn the_temporary_file_is_hidden() {
    let folder = tempfile::tempdir().unwrap();
    let list = |_: &mut File| {
        let names = fs::read_dir(&folder)?.map(|entry| Ok(entry?.file_name()));
        let names = names.collect::<io::Result<Vec<_>>>()?;
        assert_matches!(&names[..], [name] if name.to_str().unwrap().starts_with(".12"), "{names:?}");
        Ok(())
    };
    replace_with(&folder.path().join("12"), 0o600, list).unwrap();
}

#[test]
fn a_failed_write_changes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("state");
    replace(&path, 0o644, b"old").unwrap();
    let full = |file: &mut File| file.write_all(b"ne").and(Err(io::ErrorKind::StorageFull.into()));
    assert_eq!(replace_with(&path, 0o644, full).unwrap_err().kind(), io::ErrorKind::StorageFull);
    assert_eq!(fs::read(&path).unwrap(), b"old");
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
}

#[test]
fn a_new_file_never_replaces_one() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("key.json");
    create_new(&path, OWNER_ONLY, b"first").unwrap();
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    let error = create_new(&path, OWNER_ONLY, b"second").unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::AlreadyExists);
    assert_eq!(fs::read(&path).unwrap(), b"first");
    assert_eq!(fs::read_dir(&folder).unwrap().count(), 1);
}
