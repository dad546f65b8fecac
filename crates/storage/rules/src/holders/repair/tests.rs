use iono_storage_api::Code;

use super::*;
use crate::fixtures::{HOUR, WEEK, providers};
use crate::holders::Member;
use crate::holders::fixtures::{NOW, back_for, holder, numbered, silent_for};

#[test]
fn a_silent_holders_copy_goes_to_one_with_room_and_without_a_piece() {
    let full = Member { free_bytes: 0, ..holder() };
    let members = numbered(vec![silent_for(HOUR), holder(), holder(), full, silent_for(HOUR), holder()]);
    assert_eq!(missing_copies(&members, &providers([1, 2, 3]), 3), 1);
    assert_eq!(missing_copies(&members, &providers([2, 3, 99]), 3), 1, "a former holder does not count");
    assert_eq!(targets(&members, &providers([1, 2, 3]), 1, &mut rand::rng()), providers([6]));
}

#[test]
fn holders_that_come_and_go_cause_one_repair_of_a_piece() {
    let size = Size { needed: 1, wanted: 2, write_quorum: 1 };
    let fuller = || Member { free_bytes: 1 << 30, ..holder() };
    for (what, members, released) in [
        ("the one that was away", vec![back_for(HOUR), fuller()], Some(providers([1]))),
        ("otherwise the fuller one", vec![back_for(WEEK), fuller()], Some(providers([2]))),
        ("both were away", vec![back_for(HOUR), back_for(HOUR)], None),
        ("one is away", vec![silent_for(HOUR), holder()], None),
        ("one is about to leave", vec![back_for(HOUR), holder(), holder()], None),
    ] {
        let found = surplus(&numbered(members), &providers([1, 2]), 1, size, NOW);
        assert_eq!(found.map(|surplus| surplus.released), released, "{what}");
    }
}

#[test]
fn a_slice_is_beyond_repair_only_if_it_is_gone_and_nobody_proves_it() {
    let piece = iono_vault::Piece::of(b"data");
    let slice = Slice { piece, shards: Vec::new(), holders: vec![1, 2, 3], is_temporary: false };
    let gone = Err(Code::UnknownPiece);
    let away = Err(Code::Unavailable);
    for (proofs, is_lost) in [([gone, gone, away], true), ([gone, gone, Ok(())], false), ([away; 3], false)] {
        assert_eq!(is_beyond_repair(&slice, &proofs), is_lost, "{proofs:?}");
    }
}
