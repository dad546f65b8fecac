use alloy::primitives::{Address, B256};
use iono_rounds::Kind;

use super::*;

fn call_at(time: u64) -> Call {
    let account = Account { payer: Address::ZERO, caller: Address::ZERO, kind: Kind::Signed, epoch: 0 };
    Call { version: B256::ZERO, account, time, nonce: B256::ZERO, input: B256::ZERO }
}

/// The same amount for each of four nodes.
fn each(amount: u64) -> Vec<U256> {
    vec![U256::from(amount); 4]
}

#[test]
fn missed_calls_are_adopted_once_and_a_liar_adds_nothing() {
    let mut ledger = Ledger::new(call_at(0), 4);
    ledger.count(Timestamp::EPOCH + PERIOD, &each(10));
    ledger.count(Timestamp::EPOCH + 100 * PERIOD, &each(1));
    ledger.adopt(50, &[each(1_000_000), each(10), each(10)]);
    assert_eq!(ledger.totals(), each(11));
    for _ in 0..2 {
        ledger.adopt(50, &[each(1_000_000), each(30), each(10)]);
        assert_eq!(ledger.totals_before(50), each(30));
        assert_eq!(ledger.totals(), each(31));
    }
    let stored: Ledger = serde_json::from_value(serde_json::to_value(&ledger).unwrap()).unwrap();
    assert_eq!(stored.totals(), each(31));
}

#[test]
fn peers_never_lower_a_total() {
    let mut ledger = Ledger::new(call_at(0), 4);
    ledger.count(Timestamp::EPOCH + PERIOD, &each(10));
    ledger.adopt(50, &[each(0), each(0), each(0)]);
    assert_eq!(ledger.totals(), each(10));
}

#[test]
fn the_highest_cap_is_kept_with_its_call() {
    let mut ledger = Ledger::new(call_at(0), 4);
    for (time, amount) in [(1, 50), (2, 70), (3, 70), (4, 60)] {
        ledger.note_cap(call_at(time), Cap { amount, signature: Signature::ZERO });
    }
    assert_eq!(ledger.cap.unwrap().amount, 70);
    assert_eq!(ledger.call, call_at(2));
}
