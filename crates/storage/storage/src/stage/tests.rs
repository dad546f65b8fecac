use super::*;

#[test]
fn data_has_its_announced_length_and_fits_an_object() {
    for (announced, read, has_ended, is_accepted) in [
        (Some(10), 10, true, true),
        (Some(10), 9, false, true),
        (Some(10), 9, true, false),
        (Some(10), 11, false, false),
        (None, 0, true, true),
        (None, MAX_OBJECT_BYTES, false, true),
        (None, MAX_OBJECT_BYTES + 1, true, false),
    ] {
        let checked = check_length(announced, read, has_ended);
        assert_eq!(checked.is_ok(), is_accepted, "{read} of {announced:?}, ended: {has_ended}");
    }
}
