//! A card proves its speeds. Here it is PoCL, which runs the kernels on the processor.
#![cfg(feature = "prove")]
#![allow(clippy::unwrap_used)]

use std::assert_matches;
use std::time::Duration;

use iono_puzzle_gpu::client::{CardTask, RemoteCard, RunnerError};
use iono_puzzle_gpu::{
    Opening, OpeningError, Phase, ProveError, Prover, Puzzle, Speed, TimedWork, serve, verify,
};

const SEED: [u8; 32] = [1; 32];
const CARD_MIB: u64 = 10;

#[derive(Clone)]
struct Proof {
    puzzle: Puzzle,
    products: TimedWork,
    walks: TimedWork,
    nonce: [u8; 32],
    opening: Opening,
}

impl Proof {
    /// The verifier counts two seconds for each phase.
    fn of(puzzle: Puzzle, time: Duration) -> Self {
        let mut prover = Prover::fill(0, puzzle).expect("the package pocl-opencl-icd is installed");
        let [products, walks] =
            [(Phase::Products, [2; 32]), (Phase::Walks, [3; 32])].map(|(phase, nonce)| {
                let commitment = prover.work(phase, nonce, time).unwrap();
                TimedWork { nonce, commitment, time: Duration::from_secs(2) }
            });
        Self { puzzle, products, walks, nonce: [4; 32], opening: prover.open([4; 32]).unwrap() }
    }

    fn verify_after(&self, change: impl FnOnce(&mut Self)) -> Result<Speed, OpeningError> {
        let mut proof = self.clone();
        change(&mut proof);
        verify(&proof.puzzle, &proof.products, &proof.walks, proof.nonce, &proof.opening)
    }
}

#[test]
fn speed_is_proven_work_by_the_verifiers_time() {
    let proof = Proof::of(Puzzle::of_card(SEED, 0, CARD_MIB), Duration::from_millis(200));
    assert_eq!(proof.puzzle.memory_mib(), 8);
    let done = |work: &TimedWork| u64::from(work.commitment.size) * u64::from(work.commitment.rounds);
    let all = Speed { products: done(&proof.products) * 4_096 * 256 / 2, steps: done(&proof.walks) * 32 / 2 };
    assert_eq!(proof.verify_after(|_| {}), Ok(all));

    let two_wrong = |proof: &mut Proof| {
        proof.opening.rows[5].products[1_000] ^= 1;
        proof.opening.walks[31][0].0[0] ^= 1;
    };
    let lower = Speed { products: all.products * 31 / 32, steps: all.steps * 31 / 32 };
    assert_eq!(proof.verify_after(two_wrong), Ok(lower));
    let three_wrong = |proof: &mut Proof| {
        two_wrong(proof);
        proof.opening.rows[0].siblings[2].0[9] ^= 4;
    };
    assert_eq!(proof.verify_after(three_wrong), Err(OpeningError::WrongProofs { rows: 2, walks: 1 }));
}

#[test]
fn a_proof_is_for_one_card_its_memory_its_nonces_and_the_work_that_was_done() {
    let proof = Proof::of(Puzzle::of_card(SEED, 0, CARD_MIB), Duration::ZERO);
    let wrong = |change: fn(&mut Proof)| match proof.verify_after(change) {
        Err(OpeningError::WrongProofs { rows, walks }) => (rows, walks),
        other => panic!("{other:?}"),
    };
    assert_eq!(wrong(|proof| proof.puzzle = Puzzle::of_card(SEED, 1, CARD_MIB)), (32, 32), "another card");
    assert_eq!(
        wrong(|proof| proof.puzzle = Puzzle::of_card(SEED, 0, 2 * CARD_MIB)),
        (0, 32),
        "half the memory"
    );
    assert_eq!(wrong(|proof| proof.products.nonce = [9; 32]), (32, 0), "products from before the nonce");
    assert_eq!(wrong(|proof| proof.walks.nonce = [9; 32]), (0, 32), "walks from before the nonce");
    let (rows, walks) = wrong(|proof| proof.nonce = [9; 32]);
    assert!(rows > 25 && walks > 25, "rows and walks of the card's own choice");

    // It claims a second round, whose place in the tree has no work.
    let (rows, walks) = wrong(|proof| {
        let (commitment, empty) = (&mut proof.products.commitment, iono_puzzle_gpu::Digest([0; 32]));
        commitment.rounds = 2;
        commitment.root.0 =
            <sha2::Sha256 as sha2::Digest>::digest([commitment.root.0, empty.0].concat()).into();
        proof.opening.rows.iter_mut().for_each(|row| row.siblings.push(empty));
    });
    assert!((8..=24).contains(&rows) && walks == 0, "{rows} rows, {walks} walks");

    for change in [
        (|proof| proof.products.commitment.rounds = 0) as fn(&mut Proof),
        |proof| proof.products.commitment.size = 1 << 16,
        |proof| proof.walks.commitment.size = 0,
        |proof| proof.walks.commitment.size = 96,
        |proof| proof.walks.commitment.rounds = u32::MAX,
        |proof| proof.opening.rows.truncate(31),
        |proof| proof.opening.walks.clear(),
    ] {
        assert_matches!(proof.verify_after(change), Err(OpeningError::WrongLength(_)));
    }
    let long = |proof: &mut Proof| proof.opening.walks.iter_mut().for_each(|walk| *walk = vec![walk[0]; 70]);
    assert_eq!(wrong(long), (0, 32));
}

#[test]
fn a_card_must_be_there_and_have_the_memory() {
    let error = Prover::fill(0, Puzzle::of_card(SEED, 0, u64::MAX)).unwrap_err();
    assert_matches!(error, ProveError::TooLittleMemory { .. });
    let error = Prover::fill(300, Puzzle::of_card(SEED, 0, CARD_MIB)).unwrap_err();
    assert_matches!(error, ProveError::UnknownCard { number: 300, .. });
}

#[test]
fn requests_out_of_order_of_another_version_or_too_long_are_refused() {
    let open = format!(r#"{{"open":{{"nonce":"0x{}"}}}}"#, "0".repeat(64));
    let requests =
        format!("{open}\n{}\n{}\n{open}\n", r#"{"select":{"version":9,"card":0}}"#, "1".repeat(5_000));
    let mut replies = Vec::new();
    serve(requests.as_bytes(), &mut replies).unwrap();
    let replies = String::from_utf8(replies).unwrap();
    assert_eq!(replies.lines().count(), 3, "{replies}");
    for (reply, part) in
        replies.lines().zip(["fill the memory first", "version 1, not 9", "one line of JSON"])
    {
        assert!(reply.contains(part), "{reply}");
    }
}

#[tokio::test]
async fn a_driver_that_hangs_is_given_up() {
    let (near, _far) = tokio::io::duplex(4_096);
    let task =
        CardTask { seed: SEED, card: 0, device: 0, memory_mib: None, timeout: Duration::from_millis(50) };
    let error = RemoteCard::fill(tokio::io::BufReader::new(near), task).await.unwrap_err();
    assert_matches!(error, RunnerError::Late);
}
