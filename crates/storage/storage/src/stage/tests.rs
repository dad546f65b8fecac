use super::*;

#[test]
fn data_has_its_announced_length() {
    for (announced, read, has_ended, is_accepted) in [
        (Some(10), 10, true, true),
        (Some(10), 9, false, true),
        (Some(10), 9, true, false),
        (Some(10), 11, false, false),
        (None, 0, true, true),
    ] {
        let checked = check_length(announced, read, has_ended);
        assert_eq!(checked.is_ok(), is_accepted, "{read} of {announced:?}, ended: {has_ended}");
    }
}

#[test]
fn one_write_has_at_most_five_gibibytes() {
    assert!(require_size_of_one_write(MAX_OBJECT_BYTES).is_ok());
    assert!(require_size_of_one_write(MAX_OBJECT_BYTES + 1).is_err());
}
