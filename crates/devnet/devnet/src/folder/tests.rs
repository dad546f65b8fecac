use super::*;

fn folder_with(files: &[&str]) -> (tempfile::TempDir, Folder) {
    let home = tempfile::tempdir().unwrap();
    let folder = Folder::new(home.path().join("devnet"));
    for file in files {
        let path = folder.root().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, "").unwrap();
    }
    (home, folder)
}

#[test]
fn only_what_a_devnet_makes_is_deleted() {
    let (_home, folder) = folder_with(&[STATE, SAVED_CHAIN, "daemons/provider-1/config.toml", "notes.txt"]);
    folder.delete().unwrap();
    let left: Vec<_> = fs::read_dir(folder.root()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(left, ["notes.txt"]);
}

#[test]
fn a_folder_without_other_files_goes_too() {
    let (_home, folder) = folder_with(&[STATE, "tenant/config.toml"]);
    folder.delete().unwrap();
    assert!(!folder.root().exists());
}

#[test]
fn a_folder_of_somebody_else_is_refused_if_its_files_would_be_lost() {
    let cases: [(&[&str], bool); 4] = [
        (&[], true),
        (&["notes.txt"], true),
        (&[STATE, "logs/anvil.log"], true),
        (&["logs/mine.log"], false),
    ];
    for (files, is_accepted) in cases {
        let (_home, folder) = folder_with(files);
        assert_eq!(folder.require_own().is_ok(), is_accepted, "{files:?}");
    }
}

#[test]
fn the_lock_is_seen_while_it_is_held() {
    let (_home, folder) = folder_with(&[STATE]);
    assert!(!folder.is_locked());
    let _lock = folder.lock().unwrap();
    assert!(folder.is_locked());
}
