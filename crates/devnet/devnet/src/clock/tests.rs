use iono_time::DAY;

use super::*;

#[test]
fn a_step_counts_from_the_later_of_clock_and_chain() {
    // The step, the present offset, the chain's lead and the new offset.
    let cases = [
        (8 * DAY, 0, 0, Some(8 * DAY)),
        (DAY, 8 * DAY, 8 * DAY - 15, Some(9 * DAY)),
        (DAY, 8 * DAY, 8 * DAY + 2, Some(9 * DAY)),
        (DAY, 8 * DAY, 0, Some(9 * DAY)),
        (DAY, 0, 5 * DAY, Some(6 * DAY)),
        (YEAR, 9 * YEAR, 0, Some(10 * YEAR)),
        (YEAR, 9 * YEAR + 1, 0, None),
        (u64::MAX, DAY, 0, None),
    ];
    for (step, offset, chain_lead, expected) in cases {
        let [step, offset, chain_lead] = [step, offset, chain_lead].map(Duration::from_secs);
        let new_offset = offset_after(step, offset, chain_lead).ok();
        assert_eq!(new_offset, expected.map(Duration::from_secs), "{step:?} {offset:?} {chain_lead:?}");
    }
}
