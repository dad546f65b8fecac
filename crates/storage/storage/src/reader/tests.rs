use super::*;

#[test]
fn a_range_is_split_at_the_ends_of_parts() {
    let parts = [10, 0, 20].map(|size| Part { key: [0; 32], size, extents: Vec::new() });
    for (wanted, expected) in [
        (0..u64::MAX, vec![(10, 0..10), (20, 0..20)]),
        (9..11, vec![(10, 9..10), (20, 0..1)]),
        (10..12, vec![(20, 0..2)]),
        (30..40, vec![]),
    ] {
        let shares = split_among_parts(parts.to_vec(), &wanted);
        let found: Vec<_> = shares.into_iter().map(|share| (share.part.size, share.range)).collect();
        assert_eq!(found, expected, "{wanted:?}");
    }
}

#[test]
fn a_window_ends_with_a_block_or_with_the_range() {
    assert_eq!(first_blocks(&(5..9 * BLOCK), 2), 5..2 * BLOCK);
    assert_eq!(first_blocks(&(BLOCK..9 * BLOCK), 1), BLOCK..2 * BLOCK);
    assert_eq!(first_blocks(&(5..7), 2), 5..7);
}
