use iono_challenge::OperatorVotes;

use super::*;

fn report(era: u32, operator: u32) -> SlotReport {
    let votes = vec![OperatorVotes { operator, seats: 3, agreeing: 2 }];
    SlotReport { slot: 0, era, results: Vec::new(), votes }
}

#[test]
fn seats_are_summed_up_for_each_era_with_reports() {
    let reports = [report(4, 1), report(4, 2), report(4, 1), report(5, 2)];
    let expected = [
        EraSeats { era: 4, slots: 2, seats: 6, agreeing: 4 },
        EraSeats { era: 5, slots: 0, seats: 0, agreeing: 0 },
    ];
    assert_eq!(seats_by_era(&reports, 1), expected);
}
