use super::*;

fn amount(number: u64) -> U256 {
    U256::from(number)
}

fn precise(number: u64) -> PreciseAmount {
    PreciseAmount::from_attotokens(U256::from(number))
}

#[test]
fn vouchers_that_are_not_redeemed_count_as_spent() {
    let promise = |signed, redeemed| Promise { signed: amount(signed), redeemed: amount(redeemed) };
    for (promises, left) in [
        (vec![], 100),
        (vec![promise(30, 10), promise(5, 0)], 75),
        (vec![promise(10, 30)], 100),
        (vec![promise(200, 0)], 0),
    ] {
        assert_eq!(money_left(amount(100), &promises), amount(left), "{promises:?}");
    }
}

#[test]
fn the_fee_is_a_share_of_the_rent_and_a_fixed_sum() {
    for (percent, monthly_cents, expected) in [(0, 0, 0), (10, 0, 100), (0, 3, 21), (10, 3, 121)] {
        let fee = Fee { setup_cents: 500, monthly_cents, percent };
        assert_eq!(monthly_fee(fee, precise(1_000), precise(7)), precise(expected), "{fee}");
    }
}

#[test]
fn only_whole_days_count() {
    for (money, monthly_cost, days) in
        [(60, 60, Some(30)), (59, 60, Some(29)), (0, 60, Some(0)), (60, 0, None)]
    {
        assert_eq!(days_left(precise(money), precise(monthly_cost)), days, "{money} for {monthly_cost}");
    }
}
