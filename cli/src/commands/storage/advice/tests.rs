use super::*;

#[test]
fn a_suggested_command_acts_on_the_chosen_vault() {
    let hint = "run `iono storage recover` now";
    assert_eq!(name_vault(hint, "default"), hint);
    assert_eq!(name_vault(hint, "photos"), "run `iono storage --vault photos recover` now");
    assert!(name_vault(hint, "my photos").contains("--vault 'my photos' recover"));
}

#[test]
fn other_commands_stay_as_they_are() {
    let hint = "`iono storage vaults`, `iono usage list` or `iono storage --vault logs recover`";
    assert_eq!(name_vault(hint, "photos"), hint);
}
