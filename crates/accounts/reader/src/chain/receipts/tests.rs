use alloy::sol_types::SolEvent;
use iono_bindings::account_abstraction::{IEntryPoint, ITokenPaymaster};
use serde_json::json;

use super::*;

const ANN: Address = Address::repeat_byte(1);
const BOB: Address = Address::repeat_byte(2);
const PAYMASTER: Address = Address::repeat_byte(3);
const DOLLAR: Address = Address::repeat_byte(4);

fn receipt(status: &str, to: Address, logs: &[Log]) -> AnyReceipt {
    let fields = json!({
        "status": status, "to": to, "logs": logs,
        "blockNumber": "0x1", "gasUsed": "0xa", "effectiveGasPrice": "0x3", "l1Fee": "0x7",
    });
    serde_json::from_value(fields).unwrap()
}

fn log(address: Address, event: &impl SolEvent) -> Log {
    Log { inner: alloy::primitives::Log { address, data: event.encode_log_data() }, ..Log::default() }
}

fn transfer(from: Address, to: Address) -> Log {
    log(DOLLAR, &Transfer { from, to, value: U256::ONE })
}

/// The logs with which an operation ends: the paymaster's refund and charge, and the EntryPoint's record.
fn end_of_operation(sender: Address, charged_units: u64) -> Vec<Log> {
    let charge = ITokenPaymaster::UserOperationSponsored {
        token: DOLLAR,
        sender,
        userOpHash: B256::ZERO,
        nativeTokenPrice: U256::ONE,
        actualTokenNeeded: U256::from(charged_units),
        feeTokenAmount: U256::ONE,
    };
    let outcome = IEntryPoint::UserOperationEvent {
        userOpHash: B256::ZERO,
        sender,
        paymaster: PAYMASTER,
        nonce: U256::from(5),
        success: true,
        actualGasCost: U256::from(9),
        actualGasUsed: U256::from(3),
    };
    vec![transfer(PAYMASTER, sender), log(PAYMASTER, &charge), log(ENTRY_POINT, &outcome)]
}

#[test]
fn gas_includes_the_fee_of_a_rollup() {
    assert_eq!(receipt("0x1", BOB, &[]).transaction(ANN).gas_wei, U256::from(37));
}

#[test]
fn the_recipient_is_who_got_ether_or_tokens() {
    for (status, to, logs, recipient) in [
        ("0x1", BOB, vec![], Some(BOB)),
        ("0x0", BOB, vec![], None),
        ("0x1", ANN, vec![], None),
        ("0x1", DOLLAR, vec![transfer(ANN, BOB)], Some(BOB)),
        ("0x1", DOLLAR, vec![transfer(BOB, ANN)], None),
    ] {
        assert_eq!(receipt(status, to, &logs).transaction(ANN).recipient, recipient, "{status} {to}");
    }
}

#[test]
fn an_account_pays_only_for_its_own_operation_in_a_bundle() {
    let logs = [vec![transfer(BOB, ANN)], end_of_operation(BOB, 20), end_of_operation(ANN, 30)].concat();
    let operations = receipt("0x1", ENTRY_POINT, &logs).operations(ANN, Some(DOLLAR));
    let [(nonce, operation)] = &operations[..] else { panic!("{operations:?}") };
    assert_eq!(*nonce, U256::from(5));
    assert_eq!(operation.gas(), Gas { wei: U256::ZERO, token_units: U256::from(30) });
    assert!(operation.mentions.is_empty(), "the refund tells nothing of the call");
}
