//! Reads arbitrary bytes as each record and each name of a vault. Nothing may panic, no signature may hold without its
//! key, and what was read must be read again from its own encoding.
#![no_main]

use std::fmt::Display;
use std::str::FromStr;
use std::sync::LazyLock;

use alloy::primitives::{Address, B256};
use alloy::signers::local::PrivateKeySigner;
use iono_vault::{
    Change, Commit, Custody, Descriptor, Endpoint, Grant, Message, ObjectName, Signed, SignedDescriptor,
    Snapshot, VaultKeys, decode, encode,
};
use libfuzzer_sys::fuzz_target;
use serde::Serialize;
use serde::de::DeserializeOwned;

const CHAIN_ID: u64 = 1;
const USAGE_BOOK: Address = Address::repeat_byte(2);
static WALLET: LazyLock<PrivateKeySigner> =
    LazyLock::new(|| PrivateKeySigner::from_bytes(&B256::repeat_byte(1)).unwrap());
static KEYS: LazyLock<VaultKeys> =
    LazyLock::new(|| VaultKeys::derive(&WALLET, (CHAIN_ID, USAGE_BOOK), B256::ZERO, B256::ZERO));

fuzz_target!(|bytes: &[u8]| {
    // Any owner can sign any record, so the checks behind the signature get arbitrary ones too.
    if let Some(commit) = message::<Commit>(bytes) {
        assert!(commit.changes(&KEYS).is_err());
        if let Ok((checked, head)) = Signed::new(&commit, &KEYS.signing).check(&KEYS.signing.public()) {
            assert_eq!(head.number, checked.previous.number + 1);
            assert_eq!(checked, commit);
        }
    }
    message::<Grant>(bytes);
    message::<Snapshot>(bytes);
    message::<iono_vault::Rollback>(bytes);
    message::<Custody>(bytes);
    record::<Vec<Change>>(bytes);
    if let Some(signed) = record::<SignedDescriptor>(bytes) {
        assert!(signed.verify(signed.descriptor.vault, WALLET.address(), (CHAIN_ID, USAGE_BOOK)).is_err());
    }
    if let Some(descriptor) = record::<Descriptor>(bytes) {
        let signed = descriptor.clone().sign(&WALLET, (CHAIN_ID, USAGE_BOOK)).unwrap();
        if signed.verify(descriptor.vault, WALLET.address(), (CHAIN_ID, USAGE_BOOK)).is_ok() {
            let holders = descriptor.wanted_holders();
            assert!((1..=holders).contains(&descriptor.read_quorum(holders)));
        }
    }
    name::<Endpoint>(bytes);
    name::<ObjectName>(bytes);
});

fn record<T: Serialize + DeserializeOwned + PartialEq>(bytes: &[u8]) -> Option<T> {
    let record = decode(bytes).ok()?;
    assert!(decode::<T>(&encode(&record)).is_ok_and(|again| again == record));
    Some(record)
}

fn message<T: Message + PartialEq>(bytes: &[u8]) -> Option<T> {
    if let Some(signed) = record::<Signed<T>>(bytes) {
        assert!(signed.verify(&KEYS.signing.public()).is_err());
    }
    record(bytes)
}

fn name<T: FromStr + Display + PartialEq>(bytes: &[u8]) {
    if let Some(name) = str::from_utf8(bytes).ok().and_then(|text| text.parse::<T>().ok()) {
        assert!(name.to_string().parse::<T>().is_ok_and(|again| again == name));
    }
}
