use super::*;

#[test]
fn the_start_says_whether_an_account_judges() {
    let judge = Address::repeat_byte(1);
    for (start, from, frozen) in
        [(U256::ZERO, None, false), (U256::from(7), Some(7), false), (FROZEN, None, true)]
    {
        assert_eq!(
            JudgeStatus::new(judge, start),
            JudgeStatus { judge, from, frozen, frozen_by_governance: false }
        );
    }
}
