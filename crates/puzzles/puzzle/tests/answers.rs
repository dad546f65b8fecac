//! Solved puzzles and their answers, as others see them.
#![cfg(feature = "solve")]
#![allow(clippy::unwrap_used)]

use std::assert_matches;
use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;

use iono_puzzle::{
    Commitment, Findings, MIN_SPEED, Pace, Puzzle, PuzzleError, PuzzleResponse, ROUNDS_VERSION, Round, Size,
    Solver, VERSION, missing, resource, verify,
};
use proptest::prelude::*;
use proptest::sample::Index;

const NONCE: [u8; 32] = [8; 32];
const PUZZLE: Puzzle = Puzzle {
    version: VERSION,
    seed: [4; 32],
    size: Size { cores_tenths: 15, memory_mib: 16, disk_mib: 2, gpus: 0 },
};

static ANSWERED: LazyLock<(Commitment, PuzzleResponse)> = LazyLock::new(|| {
    let solver = solve(&PUZZLE, Duration::from_secs(100)).unwrap();
    (solver.commitment().clone(), solver.answer(NONCE))
});

fn solve(puzzle: &Puzzle, deadline: Duration) -> Result<Solver, PuzzleError> {
    Solver::solve(puzzle, &std::env::temp_dir(), deadline)
}

fn findings(answer: &PuzzleResponse) -> Result<Findings, PuzzleError> {
    verify(&PUZZLE, &ANSWERED.0, NONCE, answer)
}

#[test]
fn an_answer_proves_work_for_its_puzzle_and_nonce() {
    let (commitment, answer) = &*ANSWERED;
    let found = findings(answer).unwrap();
    assert!(found.tasks > 0 && found.steps > 0 && found.blocks > 0 && found.busy_ms > 0, "{found:?}");
    assert_matches!(verify(&PUZZLE, commitment, [9; 32], answer), Err(PuzzleError::Nonce));
    let other = Puzzle { seed: [5; 32], ..PUZZLE };
    let found = verify(&other, commitment, NONCE, answer).unwrap();
    assert_eq!((found.tasks, found.steps, found.blocks), (0, 0, 0));
    let all = resource::CPU | resource::MEMORY | resource::DISK;
    assert_eq!(missing(&found, Duration::ZERO, Duration::ZERO), all);
}

#[test]
fn an_answer_is_short_and_survives_json() {
    let (commitment, answer) = &*ANSWERED;
    let json = serde_json::to_string(answer).unwrap();
    assert!(json.len() < 200_000, "{} bytes", json.len());
    assert_eq!(&serde_json::from_str::<PuzzleResponse>(&json).unwrap(), answer);
    let json = serde_json::to_string(commitment).unwrap();
    assert_eq!(&serde_json::from_str::<Commitment>(&json).unwrap(), commitment);
}

#[test]
fn a_puzzle_that_cannot_be_solved_says_why() {
    let error = |puzzle: Puzzle, seconds| {
        solve(&puzzle, Duration::from_secs(seconds)).map(|_| ()).unwrap_err().to_string()
    };
    let sized = |size| Puzzle { size, ..PUZZLE };
    assert!(error(Puzzle { version: 9, ..PUZZLE }, 9).contains("update the older one"));
    assert!(error(sized(Size { gpus: 2, ..PUZZLE.size }), 9).contains("2 GPUs"));
    assert!(error(sized(Size { memory_mib: u32::MAX, ..PUZZLE.size }), 9).contains("4294967295 MiB"));
    assert!(error(PUZZLE, 0).contains("time was over"));
    let missing = Solver::solve(&PUZZLE, Path::new("/missing"), Duration::from_secs(600)).unwrap_err();
    assert!(missing.to_string().contains("cannot use the disk"));
}

#[test]
fn a_puzzle_that_asks_for_nothing_is_solved() {
    let puzzle = Puzzle { size: Size::default(), ..PUZZLE };
    let solver = solve(&puzzle, Duration::from_secs(600)).unwrap();
    let found = verify(&puzzle, solver.commitment(), NONCE, &solver.answer(NONCE)).unwrap();
    assert_eq!(missing(&found, Duration::from_secs(1), Duration::ZERO), 0);
}

#[test]
fn a_round_proves_work_for_all_its_nonces() {
    let puzzle = Puzzle { version: ROUNDS_VERSION, size: Size { disk_mib: 32, ..PUZZLE.size }, ..PUZZLE };
    let pace = Pace { speed: MIN_SPEED, work_ms: 1_000 };
    let round = Round { nonces: vec![[7; 32], NONCE], pace, is_short_walk: false };
    let solver = solve(&puzzle, Duration::from_secs(600)).unwrap();
    let answer = solver.answer_round(&round);
    assert!(verify(&puzzle, solver.commitment(), [9; 32], &answer).is_err());
    let found = verify(&puzzle, solver.commitment(), NONCE, &answer).unwrap();
    assert_eq!(found.done(), answer.claimed());
    let whole = found.done();
    assert!(whole.tasks > 0 && whole.steps > 0 && whole.blocks > 0, "{whole:?}");
    assert!(whole.blocks <= pace.enough(puzzle.size)[1] + 3, "it ends when it has read enough");
    let walk = solver.answer_round(&Round { is_short_walk: true, ..round });
    let found = verify(&puzzle, solver.commitment(), NONCE, &walk).unwrap().done();
    assert_eq!((found.tasks, found.steps > 0, found.blocks), (0, true, 0));
    let part = Puzzle { size: Size { disk_mib: 33, ..puzzle.size }, ..puzzle };
    assert!(solve(&part, Duration::from_secs(9)).unwrap_err().to_string().contains("multiple of 32"));
}

static FOUND: LazyLock<Findings> = LazyLock::new(|| findings(&ANSWERED.1).unwrap());

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn a_changed_answer_proves_less(at: Index, digit in "[0-9a-f]") {
        let mut json = serde_json::to_string(&ANSWERED.1).unwrap();
        let digits: Vec<_> = json.match_indices(|letter: char| letter.is_ascii_digit()).collect();
        let at = digits[at.index(digits.len())].0;
        json.replace_range(at..=at, &digit);
        let changed = serde_json::from_str::<PuzzleResponse>(&json).ok().filter(|answer| *answer != ANSWERED.1);
        if let Some(found) = changed.and_then(|answer| findings(&answer).ok()) {
            let proofs = |found: &Findings| [found.tasks, found.steps, found.blocks];
            let pairs = proofs(&found).into_iter().zip(proofs(&FOUND));
            let (same, other): (Vec<_>, Vec<_>) = pairs.partition(|(found, whole)| found == whole);
            prop_assert!(same.len() < 3 || found.busy_ms != FOUND.busy_ms);
            prop_assert!(other.iter().all(|(found, _)| *found == 0));
        }
    }

    #[test]
    fn puzzles_survive_json(seed: [u8; 32], numbers: (u16, u32, u32, u32, u8)) {
        let (version, cores_tenths, memory_mib, disk_mib, gpus) = numbers;
        let puzzle = Puzzle { version, seed, size: Size { cores_tenths, memory_mib, disk_mib, gpus } };
        let json = serde_json::to_string(&puzzle).unwrap();
        prop_assert_eq!(serde_json::from_str::<Puzzle>(&json).unwrap(), puzzle);
    }
}
