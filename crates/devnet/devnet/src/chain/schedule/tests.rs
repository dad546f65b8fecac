use super::*;

/// The numbers of the blocks after which the chain is saved. `T` is a block with a transaction, and `.` an empty one.
fn saves(blocks: &str) -> Vec<usize> {
    let mut schedule = Schedule::default();
    let mut saves = Vec::new();
    for (index, block) in blocks.chars().enumerate() {
        schedule.note_block(block == 'T');
        if schedule.is_save_due() {
            schedule.note_save();
            saves.push(index + 1);
        }
    }
    saves
}

/// The seconds until the next block, if no transaction comes.
fn next_gap(schedule: &mut Schedule) -> u32 {
    let seconds = (1..).find(|_| schedule.next_second(false)).unwrap();
    schedule.note_block(false);
    seconds
}

fn idle_schedule() -> Schedule {
    let mut schedule = Schedule::default();
    for _ in 0..IDLE_AFTER_BLOCKS {
        assert_eq!(next_gap(&mut schedule), 1);
    }
    schedule
}

#[test]
fn transactions_are_saved_soon_and_empty_blocks_seldom() {
    let cases = [
        ("....".to_owned(), vec![]),
        (".T...".to_owned(), vec![3]),
        ("TTT.T.".to_owned(), vec![4, 6]),
        ("T".repeat(17), vec![8, 16]),
        (".".repeat(100), vec![48, 96]),
    ];
    for (blocks, expected) in cases {
        assert_eq!(saves(&blocks), expected, "{blocks}");
    }
}

#[test]
fn an_idle_chain_has_few_and_irregular_blocks() {
    let mut schedule = idle_schedule();
    let gaps: Vec<u32> = (0..6).map(|_| next_gap(&mut schedule)).collect();
    assert_eq!(gaps, IDLE_GAPS_SECONDS);
}

#[test]
fn a_transaction_ends_the_idle_time_at_once() {
    let mut schedule = idle_schedule();
    assert!(schedule.next_second(true));
    schedule.note_block(true);
    assert_eq!(next_gap(&mut schedule), 1);
}
