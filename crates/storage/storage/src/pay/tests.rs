use super::*;

#[test]
fn debts_are_paid_in_full_while_the_budget_lasts() {
    let amounts = [1_u64, 2, 5].map(U256::from);
    for (budget, count) in [(0_u64, 0), (1, 1), (2, 1), (3, 2), (7, 2), (8, 3), (100, 3)] {
        assert_eq!(count_affordable(&amounts, U256::from(budget)), count, "a budget of {budget}");
    }
}

#[test]
fn a_voucher_continues_the_higher_of_the_last_one_and_the_chain() {
    for (last, paid, total) in
        [(None, 0_u64, 5_u64), (None, 20, 25), (Some(30_u64), 20, 35), (Some(10), 20, 25)]
    {
        let found = next_total(last.map(U256::from), U256::from(paid), U256::from(5));
        assert_eq!(found, U256::from(total), "after {last:?} and {paid}");
    }
}
