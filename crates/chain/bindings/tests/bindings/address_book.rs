//! Address books are read as the deployment script writes them.

use alloy::primitives::Address;
use iono_bindings::{AddressBook, AddressBookError};
use serde_json::json;

fn book() -> serde_json::Value {
    let names = [
        "spon",
        "paymentTokens",
        "providerRegistry",
        "stakingManager",
        "escrow",
        "orderBook",
        "leaseBook",
        "matchPolicy",
        "randomness",
        "ratings",
        "leaseAccess",
        "blsVerifier",
        "operatorRegistry",
        "operatorStaking",
        "matchTaskManager",
        "eraClock",
        "accessManager",
    ];
    let mut book = json!({ "chainId": 31337, "startBlock": 3, "deployer": Address::ZERO, "tokens": {} });
    for (index, name) in names.into_iter().enumerate() {
        book[name] = json!(Address::with_last_byte(index as u8 + 1));
    }
    book["tokens"]["dUSD"] = json!(Address::with_last_byte(99));
    book["arbiter"] = json!(Address::with_last_byte(98));
    book
}

fn load(book: &serde_json::Value) -> Result<AddressBook, AddressBookError> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), book.to_string()).unwrap();
    AddressBook::load(file.path())
}

#[test]
fn the_file_of_the_deployment_script_is_read() {
    let book = load(&book()).unwrap();
    assert_eq!((book.chain_id, book.start_block, book.deployer), (31337, 3, Some(Address::ZERO)));
    assert_eq!(book.name_of(book.lease_book), Some("leaseBook"));
    assert_eq!(book.name_of(book.arbiter.unwrap()), Some("arbiter"));
    assert_eq!(book.name_of(Address::with_last_byte(99)), Some("dUSD"));
    assert!(book.check_chain(1).unwrap_err().to_string().contains("chain 31337"));
}

#[test]
fn a_missing_contract_is_named() {
    let mut zero = book();
    zero["escrow"] = json!(Address::ZERO);
    assert!(load(&zero).unwrap_err().to_string().contains("escrow"));
    let mut missing = book();
    missing.as_object_mut().unwrap().remove("escrow");
    assert!(load(&missing).unwrap_err().to_string().contains("escrow"));
    assert!(AddressBook::load("/nowhere.json").unwrap_err().to_string().contains("iono admin deploy"));
}
