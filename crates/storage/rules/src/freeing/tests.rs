use super::SliceState::{Freed, Kept, Unknown};
use super::*;

#[test]
fn a_write_names_only_slices_that_holders_will_keep() {
    for (state, is_uploaded, expected) in [
        (Unknown, true, true),
        (Unknown, false, false),
        (Kept { used_bytes: 1 }, false, true),
        (Kept { used_bytes: 0 }, false, false),
        (Freed, false, false),
        (Freed, true, false),
    ] {
        assert_eq!(state.may_be_named(is_uploaded), expected, "{state:?}, uploaded: {is_uploaded}");
    }
}

#[test]
fn a_slice_is_added_once_and_only_if_it_is_used() {
    for (state, growth, expected) in
        [(Unknown, 1, true), (Unknown, 0, false), (Kept { used_bytes: 5 }, 1, false), (Freed, 1, false)]
    {
        assert_eq!(state.is_added(growth), expected, "{state:?} grows by {growth}");
    }
}

#[test]
fn a_slice_is_freed_once_and_only_if_no_byte_is_used() {
    for (state, growth, expected) in [
        (Kept { used_bytes: 10 }, -10, true),
        (Kept { used_bytes: 10 }, -9, false),
        (Kept { used_bytes: 10 }, -11, false),
        (Kept { used_bytes: 0 }, 0, true),
        (Kept { used_bytes: 0 }, 1, false),
        (Freed, 0, false),
        (Unknown, 0, false),
    ] {
        assert_eq!(state.is_freed(growth), expected, "{state:?} grows by {growth}");
    }
}

#[test]
fn freed_slices_take_only_the_room_that_is_left() {
    let full = Commit::MAX_BYTES - OVERHEAD_BYTES;
    for (record_bytes, room) in [(full - 66, 2), (full - 65, 1), (full, 0), (Commit::MAX_BYTES, 0)] {
        assert_eq!(room_for_freed(record_bytes), room, "{record_bytes}");
    }
}
