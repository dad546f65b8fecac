//! `iono admin deploy` on an empty chain.

use std::process::Command;

use alloy::providers::Provider as _;
use iono_bindings::AddressBook;
use iono_testkit::Anvil;

use crate::person::{Person, repository, run};

#[tokio::test(flavor = "multi_thread")]
async fn a_market_is_deployed_once() {
    let (anvil, admin) = (Anvil::start().await.unwrap(), Person::unconfigured());
    let key = admin.write("deployer.key", &alloy::hex::encode(anvil.key(0).to_bytes()));
    let out = admin.path("book.json");
    // With the output of tools/contracts and its index forge compiles nothing.
    assert!(Command::new(repository("tools/contracts")).status().unwrap().success());
    let index = "solidity-files-cache.json";
    std::fs::copy(repository(&format!("cache/script/{index}")), admin.path(index)).unwrap();
    let deploy = || {
        let mut command = admin.command(&["admin", "deploy", "--dev", "--rpc", &anvil.url()]);
        command.arg("--private-key-file").arg(&key).arg("--out").arg(&out);
        command.env("FOUNDRY_OUT", "out").env("FOUNDRY_CACHE_PATH", admin.home.path());
        command.env("FOUNDRY_BROADCAST", admin.path("broadcast")).env("FOUNDRY_OFFLINE", "true");
        let run = run(command.output().unwrap());
        assert_eq!(run.code, 0, "{}", run.stderr);
        let minters = format!("role minter: {} (the deployer) EraManager", anvil.key(0).address());
        assert!(run.stderr.contains(&minters), "{}", run.stderr);
        AddressBook::load(&out).unwrap()
    };

    let (book, chain) = (deploy(), anvil.provider());
    assert_eq!(book.chain_id, chain.get_chain_id().await.unwrap());
    assert_eq!(book.tokens.len(), 2, "SPON and the test dollar");
    for (name, address) in book.contracts() {
        assert!(!chain.get_code_at(address).await.unwrap().is_empty(), "{name} has no code");
    }

    let blocks = chain.get_block_number().await.unwrap();
    assert_eq!(deploy(), book);
    assert_eq!(chain.get_block_number().await.unwrap(), blocks, "the second run sent a transaction");
}
