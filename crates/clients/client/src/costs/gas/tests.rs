use super::*;

const OWNER: Address = Address::repeat_byte(1);
const STRANGER: Address = Address::repeat_byte(2);

#[test]
fn a_signers_own_affairs_are_not_the_owners_cost() {
    let log = Mention { contract: STRANGER, id: B256::ZERO };
    for (what, recipient, mentions, counts) in [
        ("ether for the owner", Some(OWNER), vec![], true),
        ("tokens for the owner", Some(OWNER), vec![log], true),
        ("a call that has reverted", None, vec![], true),
        ("ether for a stranger", Some(STRANGER), vec![], false),
        ("a call of another contract", None, vec![log], false),
    ] {
        let transaction = PaidTransaction { recipient, mentions, ..PaidTransaction::default() };
        assert_eq!(is_errand_for(OWNER, &transaction), counts, "{what}");
    }
}

#[test]
fn only_a_small_rest_of_what_paid_the_transfer_is_lost() {
    let gas = |[wei, units]: [u64; 2]| Gas { wei: U256::from(wei), token_units: U256::from(units) };
    for (held, transfer_cost, lost) in
        [([50, 7], [10, 0], [50, 0]), ([5_000, 0], [10, 0], [0, 0]), ([3, 90], [0, 10], [0, 90])]
    {
        assert_eq!(stranded_rest(gas(held), gas(transfer_cost)), gas(lost));
    }
}
