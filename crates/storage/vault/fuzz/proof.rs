//! Verifies what a holder could send for a range of a piece: arbitrary bytes, and a true proof with arbitrary damage.
//! Nothing may panic, and only the piece's own bytes may come out.
#![no_main]

use std::sync::LazyLock;

use iono_vault::{PROOF_BLOCK_BYTES, Piece};
use libfuzzer_sys::fuzz_target;

/// Its tree is not a full one.
static DATA: LazyLock<Vec<u8>> =
    LazyLock::new(|| (0..2 * PROOF_BLOCK_BYTES + 100).map(|at| (at % 251) as u8).collect());

fuzz_target!(|input: (u32, u32, u32, u16, &[u8])| {
    let (size, start, end, at, bytes) = input;
    let piece = Piece::of(&DATA);
    let claimed = Piece { size, ..piece };
    if claimed.is_valid() {
        assert!(claimed.verify(bytes, &(start..end)).is_err());
    }

    let start = start % piece.size;
    let range = start..start + 1 + end % (piece.size - start);
    let hashes = piece.outboard(&DATA[..]).unwrap().unwrap();
    let mut proof = piece.prove(&DATA[..], hashes, &range).unwrap().unwrap();
    let mut is_intact = true;
    for (byte, damage) in proof.iter_mut().skip(at.into()).zip(bytes) {
        *byte ^= damage;
        is_intact &= *damage == 0;
    }
    let wanted = &DATA[range.start as usize..range.end as usize];
    assert_eq!(piece.verify(&proof, &range).ok().as_deref(), is_intact.then_some(wanted));
});
