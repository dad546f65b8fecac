//! Properties of the formats, with fixed seeds.

#![allow(clippy::unwrap_used, missing_docs)]

use std::io::Cursor;

use alloy_primitives::{Address, B256, U256};
use alloy_signer_local::PrivateKeySigner;
use iono_time::DAY;
use iono_vault::*;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use rand::SeedableRng as _;
use rand::rngs::StdRng;

const CHAIN_ID: u64 = 1;
const USAGE_BOOK: Address = Address::repeat_byte(2);

fn wallet() -> PrivateKeySigner {
    PrivateKeySigner::from_bytes(&B256::repeat_byte(1)).unwrap()
}

fn keys() -> VaultKeys {
    VaultKeys::derive(&wallet(), (CHAIN_ID, USAGE_BOOK), B256::repeat_byte(3), B256::repeat_byte(4))
}

fn data(size: usize) -> Vec<u8> {
    let mut data = vec![0; size];
    StdRng::seed_from_u64(size as u64).fill_bytes(&mut data);
    data
}

fn commit() -> Signed<Commit> {
    let slice =
        Slice { piece: Piece::of(b"slice"), shards: vec![], holders: vec![1, 2, 3], is_temporary: false };
    Commit::sign(
        &keys(),
        Head::default(),
        (vec![slice], vec![]),
        &[Change::Delete("photos/secret".parse().unwrap())],
    )
}

#[test]
fn a_proof_is_verified_in_any_chunks_for_any_shape_of_tree() {
    let block = PROOF_BLOCK_BYTES;
    let edges = (0..6).flat_map(|blocks| [0, 1, 1_025, block - 1].map(|bytes| blocks * block + bytes));
    let edges: Vec<u32> = edges.collect();
    let mut chunk_sizes = [63, 64, 1_000, 16_385, usize::MAX].into_iter().cycle();
    for &size in &edges[1..] {
        let data = data(size as usize);
        let piece = Piece::of(&data);
        let hashes = piece.outboard(&data[..]).unwrap().unwrap();
        let ranges = edges.iter().flat_map(|start| edges.iter().map(|end| *start..*end));
        for range in ranges.filter(|range| piece.contains(range)) {
            let proof = piece.prove(&data[..], hashes.clone(), &range).unwrap().unwrap();
            let unchecked = piece.prove_unchecked(Cursor::new(&data), hashes.clone(), &range).unwrap();
            assert!(unchecked == proof, "{range:?} of {size}");
            let mut verifier = Verifier::new(piece, range.clone()).unwrap();
            for chunk in proof.chunks(chunk_sizes.next().unwrap()) {
                verifier.push(chunk).unwrap();
            }
            let wanted = &data[range.start as usize..range.end as usize];
            assert!(verifier.finish().unwrap() == wanted, "{range:?} of {size}");
        }
    }
}

#[test]
fn a_verifier_gives_nothing_after_a_wrong_block() {
    let mut verifier = Verifier::new(Piece::of(b"right"), 0..5).unwrap();
    assert!(verifier.push(b"wrong").is_err());
    assert!(verifier.push(b"right").is_err());
    assert!(verifier.finish().is_err());
}

#[test]
fn an_unchecked_proof_has_nothing_of_an_earlier_read() {
    let data = data(3 * WINDOW_BYTES);
    let piece = Piece::of(&data);
    let hashes = piece.outboard(&data[..]).unwrap().unwrap();
    let window = WINDOW_BYTES as u32;
    for range in [0..window, window + 5..2 * window - 99_999, 2 * window..3 * window] {
        let unchecked = Recycled(piece.prove_unchecked(Cursor::new(&data), hashes.clone(), &range).unwrap());
        let checked = piece.prove(&data[..], hashes.clone(), &range).unwrap().unwrap();
        assert!(unchecked.0 == checked, "{range:?}");

        let cut_short = Cursor::new(&data[..range.end as usize - 1]);
        assert!(piece.prove_unchecked(cut_short, hashes.clone(), &range).is_none(), "{range:?}");
    }
}

#[test]
fn a_recycled_buffer_has_nothing_of_its_earlier_read() {
    for size in [WINDOW_BYTES, WINDOW_BYTES / 2] {
        let data = data(size);
        let piece = Piece::of(&data);
        let range = 0..piece.size;
        let hashes = piece.outboard(&data[..]).unwrap().unwrap();
        let proof = Recycled(piece.prove(&data[..], hashes, &range).unwrap().unwrap());
        let verified = Recycled(piece.verify(proof.as_ref(), &range).unwrap());
        assert!(verified.as_ref() == data);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_range_is_proven_and_any_changed_byte_is_noticed(size in 1_u32..100_000, a: u32, b: u32, flip: usize) {
        let data = data(size as usize);
        let piece = Piece::of(&data);
        let start = a % size;
        let range = start..start + 1 + b % (size - start);
        let hashes = piece.outboard(&data[..]).unwrap().unwrap();
        let mut proof = piece.prove(&data[..], hashes.clone(), &range).unwrap().unwrap();
        prop_assert!(proof.len() <= Piece::max_proof_bytes(&range));
        prop_assert_eq!(piece.verify(&proof, &range).unwrap(), &data[range.start as usize..range.end as usize]);
        prop_assert!(piece.verify(&proof[..flip % proof.len()], &range).is_err());
        let at = flip % proof.len();
        proof[at] ^= 1;
        prop_assert!(piece.verify(&proof, &range).is_err());

        let mut damaged = data.clone();
        damaged[start as usize] ^= 1;
        prop_assert_eq!(piece.outboard(&damaged[..]).unwrap(), None);
        prop_assert_eq!(piece.prove(&damaged[..], hashes.clone(), &range).unwrap(), None);
        let unchecked = piece.prove_unchecked(Cursor::new(&damaged), hashes, &range).unwrap();
        prop_assert!(piece.verify(&unchecked, &range).is_err());
    }

    #[test]
    fn blocks_are_found_however_a_part_is_cut(size in 1_usize..300_000, cut in 1_usize..90_000, first: u64) {
        let plain = data(size);
        let cipher = PartCipher::new(&[7; 32]);
        let mut sealed = Vec::new();
        for (number, block) in (0..).zip(plain.chunks(BLOCK_BYTES)) {
            let mut block = block.to_vec();
            cipher.seal(number, &mut block);
            sealed.extend(block);
        }
        let starts = (0..sealed.len()).step_by(cut.max(size / 50));
        let ranges = starts.map(|start| start as u32..(start + cut.max(size / 50)).min(sealed.len()) as u32);
        let part = Part { key: [7; 32], size: size as u64, extents: ranges.map(|range| Extent { root: B256::ZERO, range }).collect() };
        let first = first % size.div_ceil(BLOCK_BYTES) as u64;
        let extents = part.extents_of(&(first..first + 2)).into_iter();
        let read: Vec<u8> = extents.flat_map(|extent| &sealed[extent.range.start as usize..extent.range.end as usize]).copied().collect();
        let from = first as usize * BLOCK_BYTES;
        prop_assert_eq!(cipher.open(first, read.clone()).unwrap(), &plain[from..(from + 2 * BLOCK_BYTES).min(size)]);
        prop_assert!(cipher.open(first + 1, read.clone()).is_err());
    }

    #[test]
    fn any_six_shards_give_any_range_of_the_others(size in 1_u32..20_000, a: u32, b: u32, order in Just((0..SHARDS).collect::<Vec<_>>()).prop_shuffle()) {
        let data = data(size as usize);
        let start = a % size;
        let shards = encode_shards(&data);
        let range = start..start + 1 + b % (size - start);
        let slice = Slice { piece: Piece::of(&data), shards: shards.iter().map(|shard| Piece::of(shard)).collect(), holders: vec![0; SHARDS], is_temporary: false };
        let part = |number: usize, range: &std::ops::Range<u32>| &shards[number][range.start as usize..range.end as usize];
        let mut read = Vec::<u8>::new();
        for (number, range) in slice.shard_ranges(range.clone()) {
            read.extend(part(number, &range));
            let columns = columns_of(&range);
            let others: Vec<_> = order[..DATA_SHARDS].iter().map(|other| (*other, part(*other, &columns))).collect();
            for lost in &order[DATA_SHARDS..] {
                prop_assert_eq!(restore_shard(*lost, &others).unwrap(), part(*lost, &columns));
            }
            prop_assert!(restore_shard(order[9], &others[1..]).is_err());
        }
        prop_assert_eq!(read, &data[range.start as usize..range.end as usize]);
    }

    #[test]
    fn a_changed_commit_is_refused(at: usize, by in 1_u8..) {
        let mut bytes = encode(&commit());
        let at = at % bytes.len();
        bytes[at] ^= by;
        prop_assert!(decode::<Signed<Commit>>(&bytes).and_then(|commit| commit.check(&keys().signing.public())).is_err());
    }
}

#[test]
fn only_the_vault_reads_the_names_in_a_commit() {
    let signed = commit();
    assert!(!encode(&signed).windows(6).any(|bytes| bytes == b"secret" || bytes == b"photos"));
    let (commit, head) = signed.check(&keys().signing.public()).unwrap();
    assert_eq!(head, Head { number: 1, hash: signed.hash() });
    assert!(commit.changes(&keys()).unwrap() == [Change::Delete("photos/secret".parse().unwrap())]);
    let elsewhere =
        VaultKeys::derive(&wallet(), (CHAIN_ID + 1, USAGE_BOOK), B256::repeat_byte(3), B256::repeat_byte(4));
    assert!(commit.changes(&elsewhere).is_err());
    assert_eq!(signed.check(&elsewhere.signing.public()), Err(FormatError::Signature));
}

#[test]
fn a_descriptor_is_valid_for_one_owner_fund_and_chain() {
    let vault = B256::repeat_byte(3);
    let indexer = format!("{}@[::1]:7", "Ab".repeat(32)).parse().unwrap();
    let descriptor = Descriptor {
        vault,
        revision: 1,
        key: keys().signing.public(),
        indexer: Manager { endpoint: indexer, account: Address::ZERO },
        standby: None,
        replicas: 3,
        is_coded: false,
        ceiling: Prices { storage: Price(1), traffic: Price(1) },
    };
    let coded = Descriptor { replicas: 5, is_coded: true, ..descriptor.clone() };
    assert_eq!((coded.wanted_holders(), coded.write_quorum(), coded.read_quorum(11)), (11, 6, 6));
    assert!(!coded.continues(&descriptor));
    assert_eq!([1, 3, 4, 5].map(|holders| descriptor.read_quorum(holders)), [1, 1, 2, 3]);
    let mut signed: SignedDescriptor =
        decode(&encode(&descriptor.sign(&wallet(), (CHAIN_ID, USAGE_BOOK)).unwrap())).unwrap();
    assert_eq!(signed.verify(vault, wallet().address(), (CHAIN_ID, USAGE_BOOK)), Ok(()));
    assert!(signed.verify(B256::ZERO, wallet().address(), (CHAIN_ID, USAGE_BOOK)).is_err());
    assert!(signed.verify(vault, wallet().address(), (CHAIN_ID + 1, USAGE_BOOK)).is_err());
    signed.descriptor.ceiling.traffic = Price(2);
    assert!(signed.verify(vault, wallet().address(), (CHAIN_ID, USAGE_BOOK)).is_err());
}

#[test]
fn names_and_endpoints_have_limits() {
    for good in ["abc", "a-1.b/../ü 🙂/", &format!("abc/{}", "x".repeat(1_024))] {
        assert!(good.parse::<ObjectName>().is_ok(), "{good}");
    }
    for bad in ["ab/x", "Photos/x", "-ab/x", "/abc", &format!("abc/{}", "ü".repeat(513))] {
        assert!(bad.parse::<ObjectName>().is_err(), "{bad}");
    }
    for address in ["host", "host:0x1", "host/path:1", "user@host:1", ":1", "\u{1b}[2J:1"] {
        assert!(format!("{}@{address}", "a".repeat(64)).parse::<Endpoint>().is_err(), "{address}");
    }
    assert_eq!(decode::<Head>(&[2]), Err(FormatError::Version(2)));
}

#[test]
fn a_terabyte_costs_its_price_in_30_days() {
    let price = Price::from_dollars(4.0).unwrap();
    assert_eq!(price.rent(10_u64.pow(12), 30 * DAY, 50_000_000), U256::from(8 * 10_u64.pow(18)));
    assert!(Price(u64::MAX).rent(u64::MAX, u64::MAX, 1) > U256::from(u128::MAX));
    assert!(Price::from_dollars(f64::NAN).is_err());
}

#[test]
fn choices_follow_the_weights() {
    let mut random = StdRng::seed_from_u64(1);
    let candidates = [("never", 0.0), ("small", 1.0), ("large", 3.0)];
    let large = (0..4_000).filter(|_| choose(candidates, 1, &mut random) == ["large"]).count();
    assert!((2_900..3_100).contains(&large), "{large}");
    assert_eq!(choose(candidates, 3, &mut random).len(), 2);
}
