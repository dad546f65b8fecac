use super::*;

/// Each letter stands for a piece.
fn pieces(letters: &str) -> Vec<Piece> {
    letters.bytes().map(|letter| Piece { root: B256::repeat_byte(letter), size: 1 }).collect()
}

/// Each word is the list of a holder.
fn inventory(lists: &str) -> Inventory {
    let mut inventory = Inventory::default();
    for list in lists.split_whitespace() {
        inventory.add_list(pieces(list).iter().map(|piece| ShortRoot::from(piece.root)).collect());
    }
    inventory
}

#[test]
fn extra_copies_hide_no_missing_replica() {
    for (what, lists, missing) in [
        ("all are there", "ab ac cba bc", 0),
        ("one is too many", "a a a a", 0),
        ("the other slices have more", "bc bc bc bc bc", 3),
        ("a holder repeats itself", "aaa b b", 2),
        ("nobody answers", "", 3),
    ] {
        assert_eq!(inventory(lists).missing_copies(&pieces("a"), 3), missing, "{what}");
    }
}

#[test]
fn a_holder_counts_for_one_shard_of_a_slice() {
    for (what, lists, missing) in [
        ("all are there", "a b c d", 0),
        ("one holder also has a surplus shard", "ab a c d", 0),
        ("all have the same", "a a a a", 3),
        ("an accomplice lists all", "abcd", 3),
        ("both tricks", "abcd a a a", 2),
    ] {
        assert_eq!(inventory(lists).missing_copies(&pieces("abcd"), 1), missing, "{what}");
    }
}
