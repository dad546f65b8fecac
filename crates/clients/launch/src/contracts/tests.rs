use super::*;

fn this_crate() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn nothing_is_compiled_outside_a_checkout_or_in_an_unchanged_one() {
    let outside = tempfile::tempdir().unwrap();
    for folder in [outside.path(), this_crate()] {
        assert_eq!(Contracts::seen_from(folder).unwrap().reason_to_compile(), None);
    }
}

#[test]
fn a_checkout_is_compiled_if_it_is_named_or_has_other_contracts() {
    let repository = this_crate().join("../../..");
    assert!(Contracts::find(Some(&repository)).unwrap().reason_to_compile().is_some());

    let changed = tempfile::tempdir().unwrap();
    let scripts = changed.path().join("contracts/script");
    std::fs::create_dir_all(&scripts).unwrap();
    std::fs::write(changed.path().join(SCRIPT), "").unwrap();
    let contracts = Contracts::seen_from(&scripts).unwrap();
    assert!(contracts.reason_to_compile().unwrap().contains("differs there"));
}

#[test]
fn a_named_folder_has_to_be_the_root_of_a_checkout() {
    assert_eq!(Contracts::find(Some(this_crate())).err().unwrap().kind, ErrorKind::Setup);
}
