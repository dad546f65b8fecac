//! Reverts become messages for people.

use alloy::primitives::{Address, U256};
use alloy::sol_types::{Panic, Revert, SolError as _};
use iono_bindings::{
    IChallengeManager, IDrandRandomness, IERC721, IEscrow, IFizzRegistry, ILeaseBook, IMatchTaskManager,
    IOperatorRegistry, IOrderBook, ISlarkRegistry, ISubnetGovernor, explain,
};
use iono_primitives::LeaseState;

#[test]
fn our_errors_get_a_message_and_a_hint() {
    let error = IOrderBook::OrderBook_TooEarly { order: U256::from(7), readyBlock: U256::from(12) };
    let explained = explain(&error.abi_encode());
    assert_eq!(explained.code, "OrderBook_TooEarly");
    assert_eq!(explained.to_string(), "order 7 cannot be resolved before block 12; wait for that block");
}

#[test]
fn states_are_named() {
    let error = ILeaseBook::LeaseBook_WrongState { lease: U256::from(3), state: LeaseState::Closed.code() };
    assert_eq!(explain(&error.abi_encode()).to_string(), "lease 3 is closed");
}

#[test]
fn errors_without_a_message_keep_name_and_values() {
    let error = IEscrow::Escrow_NotBook { caller: Address::ZERO };
    let explained = explain(&error.abi_encode());
    assert_eq!(explained.code, "Escrow_NotBook");
    assert!(explained.what.contains("NotBook") && explained.what.contains("0x0000"), "{}", explained.what);
}

#[test]
fn drand_errors_keep_their_name() {
    let error = IDrandRandomness::Drand_SeedKnown { blockNumber: U256::from(66) };
    assert_eq!(explain(&error.abi_encode()).code, "Drand_SeedKnown");
}

#[test]
fn refusals_of_subnets_say_what_to_do() {
    let error = IFizzRegistry::FizzRegistry_NoSubnet { provider: U256::from(7) };
    assert_eq!(
        explain(&error.abi_encode()).to_string(),
        "provider 7 has no subnet of light nodes; its owner founds one first"
    );
    let error = ISubnetGovernor::SubnetGovernor_Superseded { proposal: U256::from(3), by: U256::from(5) };
    assert_eq!(explain(&error.abi_encode()).to_string(), "proposal 5 decided the same anew after proposal 3");
}

#[test]
fn strings_panics_and_unknown_data_are_kept() {
    assert!(explain(&Revert::from("no way").abi_encode()).what.contains("no way"));
    assert!(explain(&Panic::from(U256::from(0x11)).abi_encode()).what.contains("overflow"));
    assert_eq!(explain(&[0xde, 0xad, 0xbe, 0xef, 1]).code, "0xdeadbeef");
    assert_eq!(explain(&[]).code, "0x");
}

#[test]
fn operator_errors_get_a_message_and_a_hint() {
    let error = IOperatorRegistry::OperatorRegistry_TooLight {
        operator: U256::from(3),
        weight: U256::from(5_u64.pow(18)),
        needed: U256::from(1000) * U256::from(10_u64.pow(18)),
    };
    let words = "operator 3 weighs 0.000003814697265625 SPON, and 1000 SPON are needed; stake more first";
    assert_eq!(explain(&error.abi_encode()).to_string(), words);
    let error = IOperatorRegistry::OperatorRegistry_TooLight {
        operator: U256::from(3),
        weight: U256::ZERO,
        needed: U256::from(10),
    };
    assert!(
        explain(&error.abi_encode()).to_string().contains("weighs 0, and 10 are needed; it needs licenses")
    );
    let of = |operator| IOperatorRegistry::OperatorRegistry_NotMember { operator: U256::from(operator) };
    assert!(explain(&of(0).abi_encode()).what.contains("full"));
    assert!(explain(&of(8).abi_encode()).what.contains("operator 8 is not in the set"));
    let error = IMatchTaskManager::MatchTasks_NoCase { order: U256::from(9) };
    assert_eq!(explain(&error.abi_encode()).code, "MatchTasks_NoCase");
}

#[test]
fn errors_of_slark_say_what_to_do() {
    let license = U256::from(5);
    let in_use = ISlarkRegistry::SlarkRegistry_InUse { license, operator: U256::from(2) };
    let text = "operator 2 uses license 5; end that first: `iono slark release`";
    assert_eq!(explain(&in_use.abi_encode()).to_string(), text);
    let unknown = IERC721::ERC721NonexistentToken { tokenId: license };
    assert_eq!(explain(&unknown.abi_encode()).code, "ERC721NonexistentToken");
    assert!(explain(&unknown.abi_encode()).what.contains("no license 5"));
    let early = IChallengeManager::ChallengeManager_SlotNotOver { slot: license, current: license };
    assert!(explain(&early.abi_encode()).what.contains("not over"));
}

#[test]
fn cents_are_shown_as_dollars() {
    let error =
        IOrderBook::OrderBook_BeyondBracket { neededCents: U256::from(1234), heldCents: U256::from(5) };
    assert_eq!(
        explain(&error.abi_encode()).what,
        "resources of this size need $12.34 in the escrow account, and it holds $0.05"
    );
}
