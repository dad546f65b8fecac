use std::assert_matches;

use super::*;

const NOTHING: Evidence = Evidence { state_is_expected: false, state_is_present: false };
const EXPECTED: Evidence = Evidence { state_is_expected: true, ..NOTHING };

fn folder_in(root: &Path) -> MarkedFolder {
    MarkedFolder { path: root.join("data"), role: "holder", owner: "provider 1".to_owned() }
}

#[test]
fn a_first_start_and_a_released_folder_get_a_mark() {
    let released = Evidence { state_is_present: true, ..EXPECTED };
    for (evidence, state) in [(NOTHING, FolderState::FirstStart), (released, FolderState::Unmarked)] {
        let root = tempfile::tempdir().unwrap();
        let folder = folder_in(root.path());
        assert_eq!(folder.open(evidence).unwrap(), state);
        assert_eq!(folder.open(EXPECTED).unwrap(), FolderState::Marked);
    }
}

#[test]
fn nothing_is_written_in_place_of_missing_state_until_the_loss_is_accepted() {
    let root = tempfile::tempdir().unwrap();
    let folder = folder_in(root.path());
    assert_matches!(folder.open(EXPECTED), Err(FolderError::Missing { .. }));
    assert_matches!(folder.verify(), Err(FolderError::Missing { .. }));
    assert!(!folder.path.exists());
    folder.accept_loss().unwrap();
    folder.verify().unwrap();
}

#[test]
fn the_folder_of_somebody_else_is_neither_taken_nor_removed() {
    let root = tempfile::tempdir().unwrap();
    let theirs = folder_in(root.path());
    theirs.open(NOTHING).unwrap();
    let ours = MarkedFolder { owner: "provider 2".to_owned(), ..theirs.clone() };
    assert_matches!(ours.accept_loss(), Err(FolderError::Foreign { .. }));
    assert_matches!(ours.remove(&["pieces"]), Err(FolderError::Foreign { .. }));
    theirs.verify().unwrap();
}

#[test]
fn only_named_entries_are_removed() {
    let root = tempfile::tempdir().unwrap();
    let folder = folder_in(root.path());
    folder.open(NOTHING).unwrap();
    fs::create_dir_all(folder.path.join("pieces/1")).unwrap();
    fs::create_dir_all(folder.path.join("photos/2020")).unwrap();
    std::os::unix::fs::symlink("photos", folder.path.join("link")).unwrap();
    for name in ["", ".", "..", "photos/2020", "link/"] {
        assert!(folder.remove(&[name]).is_err(), "{name:?}");
    }

    folder.remove(&["pieces", "link", "absent"]).unwrap();
    assert_eq!(fs::read_dir(&folder.path).unwrap().count(), 1);
    assert!(folder.path.join("photos/2020").exists());

    folder.remove(&["photos"]).unwrap();
    assert!(!folder.path.exists());
}
