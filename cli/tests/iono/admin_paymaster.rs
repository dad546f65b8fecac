//! `iono admin paymaster`, with the real EntryPoint and a real bundler.

use alloy::primitives::utils::parse_ether;
use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use iono_bindings::AddressBook;
use iono_bindings::account_abstraction::{ENTRY_POINT, IEntryPoint, Paymaster};
use iono_testkit::Devnet;
use iono_testkit::paymaster::{Bundler, Kind};
use iono_time::DAY;
use serde_json::Value;

use crate::person::Person;

/// The arguments that open a sponsor with this deposit.
fn sponsor<'a>(url: &'a str, deposit: &'a str) -> Vec<&'a str> {
    vec![
        "admin",
        "paymaster",
        "sponsor",
        url,
        "--deposit",
        deposit,
        "--daily-cap",
        "0.5",
        "--account-cap",
        "0.05",
    ]
}

fn steps(report: &Value) -> Vec<&str> {
    report["transactions"].as_array().unwrap().iter().map(|sent| sent["step"].as_str().unwrap()).collect()
}

/// The entry in the address book that the person's configuration names.
fn entry_of(person: &Person) -> Option<Paymaster> {
    let config: toml::Table = std::fs::read_to_string(person.path("config.toml")).unwrap().parse().unwrap();
    AddressBook::load(person.path(config["address_book"].as_str().unwrap())).unwrap().paymaster
}

async fn ether_of(devnet: &Devnet, account: Address) -> U256 {
    devnet.anvil.provider().get_balance(account).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sponsor_pays_for_an_empty_key_until_its_owner_takes_the_ether_back() {
    let mut devnet = Devnet::start().await.unwrap();
    let key = devnet.anvil.key(5);
    let owner = Person::with_key(&devnet, &key);
    assert!(owner.run(&sponsor(&devnet.anvil.url(), "1")).stderr.contains("lacks ERC-4337's EntryPoint"));
    let bundler = Bundler::start(&devnet, Kind::Token).await.unwrap();
    let url = bundler.url();
    assert!(owner.run(&sponsor(&devnet.anvil.url(), "1")).stderr.contains("most RPC endpoints are none"));
    assert!(owner.run(&sponsor(&url, "20000")).stderr.contains("lower --deposit"));
    assert!(owner.run(&["admin", "paymaster", "close"]).stderr.contains("has no sponsor"));

    let all_steps = ["deploy", "set_caps", "stake", "deposit"];
    assert_eq!(steps(&owner.json(&[sponsor(&url, "1"), vec!["--dry-run"]].concat())), all_steps);
    assert_eq!(entry_of(&owner), None);
    let first_ether = ether_of(&devnet, key.address()).await;
    assert_eq!(steps(&owner.json(&sponsor(&url, "1"))), all_steps);
    assert_eq!(steps(&owner.json(&sponsor(&url, "1"))), [""; 0]);

    let entry = entry_of(&owner).unwrap();
    let address = entry.address;
    devnet.set_paymaster(Some(entry)).unwrap();
    let tenant = Person::funded(&devnet);
    tenant.json(&["deposit", "5"]);
    assert_eq!(ether_of(&devnet, tenant.address()).await, U256::ZERO);

    assert_eq!(steps(&owner.json(&sponsor(&url, "1"))), ["deposit"]);
    let entry_point = IEntryPoint::new(ENTRY_POINT, devnet.anvil.provider());
    assert_eq!(entry_point.balanceOf(address).call().await.unwrap(), parse_ether("1").unwrap());

    let closed = owner.json(&["admin", "paymaster", "close"]);
    assert!(closed["stake_free_at"].as_u64().unwrap() > devnet.anvil.now().await.unwrap());
    assert_eq!(entry_of(&owner), None);
    devnet.anvil.advance(DAY).await.unwrap();
    assert_eq!(owner.json(&["admin", "paymaster", "close"])["stake_free_at"], Value::Null);
    let spent_on_gas = first_ether - ether_of(&devnet, key.address()).await;
    assert!(spent_on_gas < parse_ether("0.01").unwrap(), "{spent_on_gas}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_paymaster_is_checked_before_the_book_names_it() {
    let (devnet, other_chain) = (Devnet::start().await.unwrap(), Devnet::start().await.unwrap());
    let bundler = Bundler::start(&devnet, Kind::Token).await.unwrap();
    let (url, address) = (bundler.url(), bundler.paymaster().address.to_string());
    let admin = Person::unfunded(&devnet);
    let refusal =
        |arguments: &[&str]| admin.run(&[&["admin", "paymaster", "token"], arguments].concat()).stderr;

    assert!(refusal(&[&url]).contains("does not know Circle's paymaster"));
    assert!(refusal(&[&other_chain.anvil.url(), "--address", &address]).contains("serves chain"));
    assert!(refusal(&[&url, "--address", &admin.address().to_string()]).contains("no contract"));
    assert!(refusal(&[&url, "--address", &ENTRY_POINT.to_string()]).contains("interface of Circle's"));
    assert!(refusal(&[&url, "--address", &address, "--dry-run"]).contains("was not written"));
    assert_eq!(entry_of(&admin), None);

    admin.json(&["admin", "paymaster", "token", &url, "--address", &address]);
    let entry = entry_of(&admin).unwrap();
    assert_eq!(entry.address, bundler.paymaster().address);
    assert_eq!(entry.token, Some(devnet.dollar().await.unwrap()));
    assert_eq!(entry.bundlers, [format!("{url}/")]);
}
