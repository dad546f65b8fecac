use tempfile::TempDir;

use super::*;

fn this_crate() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn owner_of(folder: &Path) -> u32 {
    folder.metadata().unwrap().uid()
}

/// A folder with these files, which are empty.
fn folder_with(files: &[&str]) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    for file in files {
        let path = folder.path().join(file);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, "").unwrap();
    }
    folder
}

#[test]
fn nothing_is_compiled_outside_a_checkout_or_in_an_unchanged_one() {
    let empty = folder_with(&[]);
    let other_project = folder_with(&[SCRIPT]);
    for folder in [empty.path(), other_project.path(), this_crate()] {
        assert_eq!(Contracts::seen_from(folder, owner_of(folder)).unwrap().reason_to_compile(), None);
    }
}

#[test]
fn a_checkout_is_compiled_if_it_is_named_or_has_other_contracts() {
    let repository = this_crate().join("../../..");
    assert!(Contracts::find(Some(&repository)).unwrap().reason_to_compile().is_some());

    let changed = folder_with(&[SCRIPT, LANDMARK]);
    let inside = changed.path().join("contracts");
    let contracts = Contracts::seen_from(&inside, owner_of(&inside)).unwrap();
    assert!(contracts.reason_to_compile().unwrap().contains("differs there"));
}

#[test]
fn neither_the_contracts_nor_the_forge_of_another_user_are_taken() {
    let forges =
        ["amd64", "arm64"].map(|arch| format!("node_modules/@foundry-rs/forge-linux-{arch}/bin/forge"));
    let planted = folder_with(&[SCRIPT, LANDMARK, &forges[0], &forges[1]]);

    let contracts = Contracts::seen_from(planted.path(), owner_of(planted.path()) + 1).unwrap();

    assert_eq!(contracts.reason_to_compile(), None);
    assert_eq!(contracts.forge, Path::new("forge"));
}

#[test]
fn a_named_folder_has_to_be_the_root_of_a_checkout() {
    assert_eq!(Contracts::find(Some(this_crate())).err().unwrap().kind, ErrorKind::Setup);
}
