use iono_vault::Extent;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

fn slice(size_bytes: u32, used_bytes: u32) -> Candidate {
    Candidate { root: B256::ZERO, size_bytes, used_bytes: used_bytes.into() }
}

fn slice_count(step: Option<Step>) -> usize {
    step.map_or(0, |step| step.slices.len())
}

#[test]
fn each_used_byte_is_copied_once() {
    for (ranges, joined) in [
        (vec![6..9, 0..3], vec![0..3, 6..9]),
        (vec![0..3, 3..5, 6..9], vec![0..5, 6..9]),
        (vec![0..5, 1..2, 0..5, 7..9, 8..12], vec![0..5, 7..12]),
        (vec![], vec![]),
    ] {
        assert_eq!(OldSlice::new(B256::ZERO, ranges).used, joined);
    }
}

#[test]
fn the_salt_and_the_copied_bytes_fit_one_slice() {
    let half = MAX_PIECE_BYTES / 2;
    for (used_bytes, count) in [(vec![0, 0], 2), (vec![half - 16, half], 2), (vec![half - 15, half, 0], 1)] {
        let sparse = used_bytes.iter().map(|used| slice(MAX_PIECE_BYTES, *used)).collect();
        assert_eq!(slice_count(Step::compaction(sparse)), count, "{used_bytes:?}");
    }
}

#[test]
fn a_merge_waits_for_sixteen_slices_and_stays_short() {
    let largest = SIZE_CLASSES[2].end - 1;
    for (size, present, merged) in [(100, 15, 0), (100, 16, 16), (100, 64, 64), (largest, 64, 16)] {
        let step = Step::merge(vec![slice(size, size); present]);
        assert_eq!(slice_count(step), merged, "{present} slices of {size} bytes");
    }
}

#[test]
fn a_short_compaction_is_bounded_by_what_it_may_have_to_read() {
    for (size, compacted) in [(1 << 20, 4), (SHORT_STEP_BYTES, 1), (SHORT_STEP_BYTES + 1, 0)] {
        assert_eq!(slice_count(Step::short_compaction(vec![slice(size, 50); 10])), compacted, "{size}");
    }
}

#[test]
fn one_readable_slice_is_worth_compacting_but_not_merging() {
    let merge = Step::merge(vec![slice(100, 100); 16]).unwrap();
    assert_eq!([0, 1, 2].map(|copied| merge.gains_with(copied)), [false, false, true]);
    let compaction = Step::compaction(vec![slice(MAX_PIECE_BYTES, 100); 16]).unwrap();
    assert_eq!([0, 1, 2].map(|copied| compaction.gains_with(copied)), [false, true, true]);
}

#[test]
fn nothing_is_merged_while_all_copies_could_lack_a_promise() {
    for (has_indexer, holders_without, is_safe) in
        [(true, 0, true), (true, 2, true), (true, 3, false), (false, 0, false)]
    {
        let promisers = Promisers { has_indexer, holders_without };
        assert_eq!(promisers.make_moves_safe(3), is_safe, "{has_indexer}, {holders_without}");
    }
}

#[test]
fn single_puts_leave_few_slices_and_are_copied_at_most_twice() {
    const PUTS: usize = 5_000;
    for put_bytes in [17, 63, 100, 1_023, 1_024, 4_112, 16_383, 16_384, 262_143] {
        let mut classes: [Vec<Candidate>; 3] = Default::default();
        let mut copied_bytes = 0;
        let mut merges = 0;
        let add = |classes: &mut [Vec<Candidate>; 3], size: u32| {
            if let Some(class) = SIZE_CLASSES.iter().position(|sizes| sizes.contains(&size)) {
                classes[class].push(slice(size, size));
            }
        };
        for _ in 0..PUTS {
            add(&mut classes, put_bytes);
            let due = classes.iter_mut().find_map(|class| Some((Step::merge(class.clone())?, class)));
            let Some((step, class)) = due else { continue };
            let merged_bytes: u32 = class.drain(..step.slices.len()).map(|old| old.size_bytes).sum();
            add(&mut classes, merged_bytes);
            copied_bytes += merged_bytes as usize;
            merges += 1;
            assert!(classes.iter().all(|class| class.len() <= MIN_MERGED_SLICES), "{put_bytes}");
        }
        assert!(merges <= PUTS / 15, "{merges} merges for puts of {put_bytes} bytes");
        // Slices of the first class are copied more often, but unmerged they would be billed as 4 KiB each.
        let billed_bytes = PUTS * put_bytes.max(iono_vault::MIN_BILLED_BYTES) as usize;
        assert!(copied_bytes <= 2 * billed_bytes, "{copied_bytes} bytes copied for puts of {put_bytes}");
    }
}

#[test]
fn every_extent_has_the_same_bytes_after_its_move() {
    let bytes_in = |data: &[u8], range: &Range<u32>| data[range.start as usize..range.end as usize].to_vec();
    for seed in 0..200 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut new_slice = NewSlice::new(random.random());
        let mut expected = Vec::new();
        for root in (1..=5).map(B256::with_last_byte) {
            let data: Vec<u8> = (0..250).map(|_| random.random()).collect();
            let mut ranges = Vec::new();
            for _ in 0..random.random_range(0..8_u32) {
                let start = random.random_range(0..200_u32);
                let range = start..start + random.random_range(1..=50_u32);
                expected.push((Extent { root, range: range.clone() }, bytes_in(&data, &range)));
                ranges.push(range);
            }
            let old = OldSlice::new(root, ranges);
            new_slice.append(&old, &bytes_in(&data, &old.span().unwrap_or_default()));
        }
        let moves: Vec<Move> = new_slice.copies.into_iter().map(|copy| copy.into_move(B256::ZERO)).collect();
        for (extent, bytes) in expected {
            let target = moves.iter().find_map(|moved| moved.target(&extent)).unwrap();
            assert_eq!(bytes_in(&new_slice.data, &target.range), bytes, "seed {seed}, {extent:?}");
        }
    }
}
