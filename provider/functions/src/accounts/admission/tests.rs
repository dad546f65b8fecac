use alloy::primitives::aliases::U96;
use iono_bindings::{CallBudget, FunctionTerms};

use super::AdmissionError::*;
use super::*;

const VERSION: B256 = B256::repeat_byte(1);
const OTHER_VERSION: B256 = B256::repeat_byte(2);

/// A call of a version with four nodes. A node gets at most 10 for it, and the owner a tenth on top. So a signed
/// call costs at most 44, and a trigger 100 with its gas.
#[derive(Debug, Clone, Copy)]
struct Case {
    source: Source,
    epoch: u32,
    is_caller_allowed: bool,
    closes_at: u64,
    price_limit: u128,
    balance: u128,
    reserved: u128,
    reserved_for: B256,
    earned_by_each: u64,
    settled_by_each: u64,
    open_calls: usize,
}

impl Case {
    fn decide(self) -> Result<(), AdmissionError> {
        let terms = FunctionTerms {
            maxBill: U96::from(9),
            validationShare: U96::from(1),
            ownerFee: 1_000,
            gasCap: U96::from(56),
            ..FunctionTerms::default()
        };
        let record = CallBudget {
            balance: self.balance,
            reserved: self.reserved,
            priceLimit: self.price_limit,
            closesAt: self.closes_at,
            epoch: 0,
            reservedFor: self.reserved_for,
        };
        let settled = vec![U256::from(self.settled_by_each); 4];
        let application = Application {
            source: self.source,
            epoch: self.epoch,
            budget: &Budget {
                record,
                is_caller_allowed: self.is_caller_allowed,
                owes_key_fee: false,
                settled,
            },
            version_id: VERSION,
            version: &FunctionVersion { maxPrice: 100, terms, ..FunctionVersion::default() },
            me: 0,
            totals: &[U256::from(self.earned_by_each); 4],
            open_calls: self.open_calls,
        };
        application.decide()
    }
}

fn signed_with_cap(cap: u64) -> Case {
    Case {
        source: Source::Signed { cap: U256::from(cap) },
        epoch: 0,
        is_caller_allowed: true,
        closes_at: 0,
        price_limit: 100,
        balance: 100_000,
        reserved: 0,
        reserved_for: B256::ZERO,
        earned_by_each: 0,
        settled_by_each: 0,
        open_calls: 0,
    }
}

fn signed() -> Case {
    signed_with_cap(100_000)
}

fn trigger() -> Case {
    Case { source: Source::Trigger { price: U256::from(100) }, ..signed() }
}

fn check(cases: &[(Case, Result<(), AdmissionError>)]) {
    for (case, expected) in cases {
        assert_eq!(case.decide(), *expected, "{case:?}");
    }
}

#[test]
fn the_budget_has_to_accept_the_call() {
    check(&[
        (signed(), Ok(())),
        (Case { is_caller_allowed: false, ..signed() }, Err(CallerNotAllowed)),
        (Case { epoch: 1, ..signed() }, Err(OtherEpoch)),
        (Case { closes_at: 1, ..signed() }, Err(Notice)),
        (Case { closes_at: 1, ..trigger() }, Err(Notice)),
        (Case { price_limit: 99, ..signed() }, Err(PriceAboveLimit)),
        (Case { price_limit: 99, ..trigger() }, Ok(())),
    ]);
}

#[test]
fn the_budget_has_to_cover_debts_and_open_calls() {
    // Each node is owed 25, which makes 110 with the owner's fee.
    let indebted = Case { earned_by_each: 30, settled_by_each: 5, ..signed() };
    check(&[
        (Case { balance: 44, ..signed() }, Ok(())),
        (Case { balance: 43, ..signed() }, Err(BudgetUsedUp)),
        (Case { balance: 132, open_calls: 2, ..signed() }, Ok(())),
        (Case { balance: 131, open_calls: 2, ..signed() }, Err(BudgetUsedUp)),
        (Case { balance: 154, ..indebted }, Ok(())),
        (Case { balance: 153, ..indebted }, Err(BudgetUsedUp)),
        (Case { balance: 100, ..trigger() }, Ok(())),
        (Case { balance: 50, source: Source::Trigger { price: U256::from(50) }, ..signed() }, Ok(())),
        (Case { balance: 99, ..trigger() }, Err(BudgetUsedUp)),
    ]);
}

#[test]
fn a_reserve_pays_for_its_own_version_and_for_no_transaction() {
    let reserved = Case { balance: 0, reserved: 1_000, reserved_for: VERSION, ..signed() };
    check(&[
        (reserved, Ok(())),
        (Case { reserved_for: B256::ZERO, ..reserved }, Ok(())),
        (Case { reserved_for: OTHER_VERSION, ..reserved }, Err(BudgetUsedUp)),
        (Case { source: trigger().source, ..reserved }, Err(BudgetUsedUp)),
        (Case { source: trigger().source, balance: 100, earned_by_each: 25, ..reserved }, Ok(())),
    ]);
}

#[test]
fn the_cap_has_to_cover_earnings_and_open_calls() {
    let too_low = |needed: u64| Err(CapTooLow { needed: U256::from(needed) });
    check(&[
        (signed_with_cap(10), Ok(())),
        (signed_with_cap(9), too_low(10)),
        (Case { earned_by_each: 30, open_calls: 1, ..signed_with_cap(49) }, too_low(50)),
        (Case { earned_by_each: 30, settled_by_each: 70, ..signed_with_cap(79) }, too_low(80)),
    ]);
}

#[test]
fn an_account_has_at_most_32_open_calls() {
    check(&[
        (Case { open_calls: 31, ..signed() }, Ok(())),
        (Case { open_calls: 32, ..signed() }, Err(TooManyOpenCalls)),
        (Case { open_calls: 32, balance: 0, ..signed() }, Err(BudgetUsedUp)),
    ]);
}
