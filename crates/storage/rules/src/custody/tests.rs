use iono_vault::{Custody, Head, Signed, SigningKey};

use super::*;
use crate::fixtures::providers;

const VAULT: B256 = B256::repeat_byte(1);
const COMMIT: B256 = B256::repeat_byte(2);

fn key(number: u8) -> SigningKey {
    SigningKey::from_seed([number; 32].into())
}

fn statement(signer: u8, vault: B256, commit: Option<B256>) -> Signed<Custody> {
    let head = commit.map(|hash| Head { number: 1, hash });
    Signed::new(&Custody { vault, head, pieces: Vec::new() }, &key(signer))
}

#[test]
fn only_a_present_holders_signature_for_this_commit_counts() {
    // Providers 1 and 2 name the same holder, and provider 3 has left.
    let key_of = |provider| (provider < ProviderId(3)).then(|| key(1).public());
    let valid = || statement(1, VAULT, Some(COMMIT));
    for (case, acknowledgements, count) in [
        ("valid", vec![(1, valid())], 1),
        ("one holder for two providers", vec![(1, valid()), (2, valid())], 1),
        ("a former holder", vec![(3, valid())], 0),
        ("another signer", vec![(1, statement(9, VAULT, Some(COMMIT)))], 0),
        ("another vault", vec![(1, statement(1, B256::ZERO, Some(COMMIT)))], 0),
        ("another commit", vec![(1, statement(1, VAULT, Some(B256::ZERO)))], 0),
        ("the answer to an upload", vec![(1, statement(1, VAULT, None))], 0),
    ] {
        assert_eq!(
            Custodies::verify(acknowledgements, VAULT, COMMIT, key_of).holder_count(),
            count,
            "{case}"
        );
    }
}

#[test]
fn missing_copies_may_go_to_holders_without_a_piece_of_the_slice() {
    let whole = Piece::of(b"whole");
    let shards = vec![Piece::of(b"first"), Piece::of(b"second")];
    let held = [(1, vec![whole]), (2, vec![whole, shards[0]]), (3, Vec::new())];
    let mut custodies = Custodies::default();
    for (provider, pieces) in held {
        custodies.add(ProviderId(provider), pieces);
    }

    let replicated = Slice { piece: whole, shards: Vec::new(), holders: Vec::new(), is_temporary: false };
    assert_eq!(custodies.missing_copies(&replicated, 3), [1]);
    assert_eq!(custodies.providers_without(&replicated), providers([3]));

    let coded = Slice { shards, ..replicated };
    assert_eq!(custodies.missing_copies(&coded, 5), [0, 1]);
    assert_eq!(custodies.providers_without(&coded), providers([1, 3]));
}

#[test]
fn a_commit_waits_until_every_copy_is_promised() {
    let piece = Piece::of(b"piece");
    let slices = [Slice { piece, shards: Vec::new(), holders: vec![1, 2, 3], is_temporary: false }];
    let mut custodies = Custodies::default();
    for provider in [1, 2, 2] {
        custodies.add(ProviderId(provider), [piece]);
    }
    custodies.add(ProviderId(3), [Piece::of(b"another")]);
    assert_eq!(custodies.lacking_pieces(&slices, 3), [piece]);
    custodies.add(ProviderId(4), [piece]);
    assert!(custodies.lacking_pieces(&slices, 3).is_empty());
}
