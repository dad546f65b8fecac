//! The portal in a real browser, for owners of SPON, of light nodes and of licenses.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};

use alloy::primitives::U256;
use iono_testkit::{ProviderSetup, free_port};
use iono_time::DAY;
use serde_json::{Value, json};

use crate::eras::after_an_era;
use crate::fizz::{PIN, gateway};
use crate::person::{Person, quick_market, repository};
use crate::slark::register;

/// A running portal, which ends with the test.
struct Portal {
    process: Child,
    link: String,
}

impl Portal {
    fn start(person: &Person) -> Self {
        let port = free_port().unwrap().to_string();
        let mut command = person.command(&["portal", "--no-open", "--port", &port]);
        let mut process = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let mut link = String::new();
        BufReader::new(process.stdout.take().unwrap()).read_line(&mut link).unwrap();
        Self { process, link: link.trim().to_owned() }
    }

    /// Runs a script of `portal/test` and gives what it saw.
    fn browse(&self, script: &str, args: &[&str]) -> Value {
        let script = repository("portal/test").join(script);
        let output = Command::new("node").arg(script).arg(&self.link).args(args).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        serde_json::from_slice(&output.stdout).unwrap()
    }
}

impl Drop for Portal {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn owners_earn_with_what_they_have() {
    let devnet = quick_market().await;
    let owner = gateway(&devnet).await;
    owner.json(&["subnet", "found", "1", "--share", "80", "--min-delegation", "100"]);
    owner.json(&["subnet", "open", "1"]);
    let (admin, bob) = (Person::admin(&devnet), Person::funded(&devnet));
    admin.json(&["admin", "slark", "sale", "1", "--count", "6", "--price", "25"]);
    register(&bob).await;
    // The browser's wallet has the same key.
    let ann = Person::with_key(&devnet, &devnet.anvil.key(7));
    ann.json(&["faucet"]);
    ann.json(&["faucet", "--token", "SPON", "--amount", "200"]);
    ann.json(&["stake", "delegate", "1", "100"]);
    devnet.anvil.advance(2 * DAY).await.unwrap();
    owner.json(&["subnet", "propose-terms", "1", "--share", "85", "--min-delegation", "50"]);

    let portal = Portal::start(&ann);
    let seen = portal.browse("earn.mjs", &[&devnet.anvil.url(), &ann.address().to_string(), PIN]);
    assert_eq!(seen["problems"], json!([]));
    let refusal = seen["refusal"].as_str().unwrap();
    assert!(refusal.contains("You did not sign to"), "{refusal}");

    assert_eq!(ann.json(&["stake", "show"])["stakes"][0]["tokens"], "120");
    let proposal = &ann.json(&["subnet", "proposals", "1"])[0];
    assert_eq!((&proposal["yes"], &proposal["no"]), (&json!("100000000000000000000"), &json!("0")));
    let node = ann.json(&["fizz", "status", "1"]);
    assert_eq!((&node["active"], &node["pin"]), (&json!(true), &json!(PIN)), "{node}");
    assert_eq!(node["offer"]["dollars_per_hour"]["core"], "0.025");
    assert_eq!(node["offer"]["memory_mib"], 8_192);
    let license = &ann.json(&["slark", "list"])[0];
    assert_eq!((&license["tier"], &license["offered_to"]), (&json!(1), &json!(1)), "{license}");
    admin.json(&["admin", "slark", "places", "3", "1"]);
    admin.json(&["admin", "slark", "tier", "1", "--to", "3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_owner_sees_what_is_wrong_and_manages_a_spending_key() {
    let devnet = quick_market().await;
    let key = devnet.anvil.key(7);
    devnet.provider(&ProviderSetup::new(key.clone(), devnet.anvil.key(8))).await.unwrap();
    let ann = Person::with_key(&devnet, &key);
    ann.json(&["faucet"]);
    let colleague = devnet.anvil.key(9).address().to_string();
    let seen = Portal::start(&ann)
        .browse("owner.mjs", &[&devnet.anvil.url(), &ann.address().to_string(), &colleague]);
    assert_eq!(seen["problems"], json!([]));
    let key = ann.json(&["spending-key", "show", "bob"]);
    assert_eq!((&key["signer"], &key["free"]), (&Value::Null, &json!("22.5")), "{key}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_page_survives_faults_of_wallet_and_server() {
    let devnet = quick_market().await;
    let ann = Person::with_key(&devnet, &devnet.anvil.key(7));
    ann.json(&["faucet"]);
    let portal = Portal::start(&ann);
    let seen = portal.browse("faults.mjs", &[&devnet.anvil.url(), &ann.address().to_string()]);
    assert_eq!(seen["problems"], json!([]));
    assert_eq!((&seen["switched"], &seen["prompts"], &seen["typed"]), (&json!(true), &json!(1), &json!("5")));
    assert!(seen["refusal"].as_str().unwrap().contains("You did not sign to"), "{seen}");
}

#[tokio::test(flavor = "multi_thread")]
async fn owners_earn_rewards_and_vote() {
    let devnet = quick_market().await;
    let (ann, _) = after_an_era(&devnet).await;
    Person::admin(&devnet).json(&["admin", "hand-over"]);
    devnet.delegate(&devnet.anvil.key(7), devnet.book.staking_manager, U256::ONE, 3_000_000).await.unwrap();
    devnet.anvil.advance(DAY).await.unwrap();
    ann.json(&[
        "gov",
        "propose",
        "--title",
        "Commission <20% & more tenants",
        "admin terms set commission=1500",
    ]);

    let seen = Portal::start(&ann).browse("rewards.mjs", &[&devnet.anvil.url(), &ann.address().to_string()]);
    assert_eq!(seen["problems"], json!([]));
    let rewards = ann.json(&["rewards", "show"]);
    assert_eq!(rewards["pools"][0]["auto"], "restake");
    assert_eq!(rewards["licenses"], json!({ "liquid": "0", "to_delegate": "0", "provider": 1 }));
    assert_eq!(ann.json(&["admin", "terms", "show"])["commission"], 1_500);
}

#[tokio::test(flavor = "multi_thread")]
async fn holders_swap_and_vote_in_committees() {
    let devnet = quick_market().await.with_economy().await.unwrap();
    let holder = Person::admin(&devnet);
    holder.json(&["faucet"]);
    holder.json(&["gov", "committee", "delegate", "flags", "2000000"]);
    devnet.anvil.advance(2).await.unwrap();
    holder.json(&["gov", "motion", "ban", "spam", "--evidence", "<b>why</b>"]);
    let account = devnet.admin().address().to_string();
    assert_eq!(
        Portal::start(&holder).browse("economy.mjs", &[&devnet.anvil.url(), &account])["problems"],
        json!([])
    );
    assert_eq!(holder.json(&["swap", "show"])["pool_dollars"], "1000010");
    assert_eq!(holder.json(&["gov", "motion", "list"])[0]["state"], "waiting");
    assert_eq!(holder.json(&["gov", "committee", "list"])["committees"][0]["own"], "5");
    assert_eq!(holder.json(&["gov", "council", "show"])["locked"], "2");
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn the_page_recovers_from_lost_requests_and_pays_once() {
        let devnet = quick_market().await;
        let ann = Person::with_key(&devnet, &devnet.anvil.key(7));
        ann.json(&["faucet"]);
        let portal = Portal::start(&ann);
        let seen = portal.browse("lost-requests.mjs", &[&devnet.anvil.url(), &ann.address().to_string()]);
        assert_eq!(seen["problems"], json!([]));
        let wallets = ann.json(&["wallets"]);
        assert_eq!(wallets.as_array().unwrap().len(), 1, "{wallets}");
        assert_eq!(wallets[0]["balances"][0]["free"], "5", "{wallets}");
    }
}
