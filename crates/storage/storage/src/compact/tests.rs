use super::*;

#[test]
fn each_used_byte_is_copied_once() {
    for (ranges, merged) in [
        (vec![6..9, 0..3], vec![0..3, 6..9]),
        (vec![0..3, 3..5, 6..9], vec![0..5, 6..9]),
        (vec![0..5, 1..2, 0..5, 7..9, 8..12], vec![0..5, 7..12]),
        (vec![], vec![]),
    ] {
        assert_eq!(merge(ranges), merged);
    }
}

#[test]
fn the_salt_and_the_copied_bytes_fit_one_slice() {
    let half = MAX_PIECE_BYTES / 2;
    for (used_bytes, count) in [(vec![0, 0], 2), (vec![half - 16, half], 2), (vec![half - 15, half, 0], 1)] {
        assert_eq!(count_fitting(used_bytes.iter().copied()), count, "{used_bytes:?}");
    }
}
