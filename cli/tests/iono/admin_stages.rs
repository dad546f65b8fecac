//! `iono admin stage`: a market begins with leases alone, and governance adds the rest.

use std::path::Path;

use alloy::primitives::Bytes;
use alloy::providers::ext::AnvilApi as _;
use iono_bindings::create3::address_of;
use iono_bindings::{AddressBook, Stage};
use iono_testkit::{Anvil, Devnet, paths};
use iono_time::DAY;
use serde_json::{Value, json};

use crate::gov::{pass, voters};
use crate::person::{Person, Run, run};

const PLAN: &str = "stages = ['leases']\nparameters.amendments = true";
/// The default unbonding time and three days, although judges of a devnet need not wait.
const NOTICE: u64 = 10 * DAY;

/// Runs a command that needs forge outside the checkout, as an installed `iono` does.
pub(crate) fn with_forge(person: &Person, args: &[&str]) -> Run {
    let mut command = person.command(args);
    let forge = paths::foundry("forge").unwrap();
    let path = std::env::join_paths([forge.parent().unwrap(), Path::new("/usr/bin"), Path::new("/bin")]);
    run(command.current_dir(person.home.path()).env("PATH", path.unwrap()).output().unwrap())
}

#[track_caller]
fn json_with_forge(person: &Person, args: &[&str]) -> Value {
    let run = with_forge(person, &[args, &["--json"]].concat());
    assert_eq!(run.code, 0, "{args:?}: {}", run.stderr);
    serde_json::from_str(&run.stdout).unwrap()
}

async fn launch() -> Devnet {
    let (anvil, deployer) = (Anvil::start().await.unwrap(), Person::unconfigured());
    deployer.write("plan.toml", PLAN);
    deployer.write("key", &alloy::hex::encode(anvil.key(0).to_bytes()));
    let url = anvil.url();
    let mut args = vec!["admin", "deploy", "--rpc", &url, "--plan", "plan.toml", "--out", "book.json"];
    args.extend(["--private-key-file", "key", "--dev"]);
    json_with_forge(&deployer, &args);

    // A plan with more stages comes too late.
    deployer.write("plan.toml", &PLAN.replace("'leases'", "'leases', 'quorum'"));
    assert_eq!(json_with_forge(&deployer, &args)["cost"]["transactions"], 0);
    Devnet::with_book(anvil, AddressBook::load(deployer.path("book.json")).unwrap()).await.unwrap()
}

fn finding(person: &Person, subject: &str) -> Value {
    let checked: Value = serde_json::from_str(&person.run(&["admin", "check", "--json"]).stdout).unwrap();
    let mut findings = checked["findings"].as_array().unwrap().iter();
    findings.find(|finding| finding["name"] == subject).unwrap_or_else(|| panic!("{checked}")).clone()
}

/// The book that a new user finds by the name of the market.
fn found_book(devnet: &Devnet, name: &str) -> AddressBook {
    let user = Person::unconfigured();
    let joined = user.json(&["init", "--rpc", &devnet.anvil.url(), "--address-book", name]);
    AddressBook::load(joined["address_book"].as_str().unwrap()).unwrap()
}

fn assert_commands_name_their_stages(user: &Person) {
    for (command, stage) in [
        ("admin emission show", "slark"),
        ("admin slark sale 1 --count 1 --price 1", "slark"),
        ("operator list", "quorum"),
        ("operator withdraw 1", "quorum"),
        ("spending-key add ci --daily-limit 5", "keys"),
        ("storage init --max-price 6", "usage"),
        ("fn show hello", "functions"),
        ("subnet proposals 1", "subnets"),
        ("admin stage announce functions", "slark"),
    ] {
        let run = user.run(&command.split(' ').collect::<Vec<_>>());
        let says_so = run.code == 3 && run.stderr.contains(&format!("this market lacks the stage `{stage}`"));
        assert!(says_so, "{command}: {} {}", run.code, run.stderr);
    }
}

async fn add_keys_by_a_vote(devnet: &Devnet, admin: &Person) {
    let (ann, stranger) = voters(devnet).await;
    admin.json(&["admin", "hand-over"]);
    assert_eq!(with_forge(&stranger, &["admin", "stage", "announce", "keys"]).code, 5);
    let proposal = json_with_forge(&ann, &["gov", "propose", "--title", "Keys", "admin stage announce keys"]);
    let words = "announce the stage keys, whose code gets the powers of: Ratings, SpendingKeys";
    assert_eq!(proposal["changes"], json!([words]));
    pass(devnet, &ann, "1").await;

    assert_eq!(stranger.json(&["admin", "stage", "list"])["announced"][0]["known_code"], true);
    assert_eq!(
        json_with_forge(&stranger, &["admin", "stage", "announce", "keys"])["transactions"],
        json!([])
    );
    stranger.write("other.toml", "delays.rating_seconds = 1");
    let compared = with_forge(&stranger, &["admin", "stage", "announce", "keys", "--plan", "other.toml"]);
    assert!(compared.stderr.contains("other parameters"), "{}", compared.stderr);

    devnet.anvil.advance(NOTICE - DAY).await.unwrap();
    assert!(stranger.fails(5, &["admin", "stage", "install", "keys"]).contains("the notice"));
    devnet.anvil.advance(DAY).await.unwrap();
    stranger.json(&["admin", "stage", "install", "keys"]);
    assert_eq!(stranger.json(&["admin", "stage", "install", "keys"])["transactions"], json!([]));
}

async fn add_as_administrator(devnet: &Devnet, admin: &Person, stages: &[&str]) {
    admin.write("plan.toml", PLAN);
    for stage in stages {
        let notice = json_with_forge(admin, &["admin", "stage", "announce", stage, "--plan", "plan.toml"]);
        let contracts = Stage::named(stage).map_or(&["Amendments"][..], Stage::contracts);
        assert_eq!(notice["contracts"], json!(contracts));
    }
    devnet.anvil.advance(NOTICE).await.unwrap();
    for stage in stages {
        admin.json(&["admin", "stage", "install", stage]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_market_begins_with_leases_and_governance_adds_every_stage() {
    let devnet = launch().await;
    let admin = Person::admin(&devnet);
    let (stages, key) = (devnet.book.stages().unwrap(), devnet.anvil.key(0).address());
    assert_eq!(devnet.book.lacking().collect::<Vec<_>>(), Stage::ALL);
    for name in [stages, key] {
        assert_eq!(found_book(&devnet, &name.to_string()), devnet.book);
    }
    assert_commands_name_their_stages(&admin);
    for (subject, state) in [("contracts", "ok"), ("rights", "ok"), ("stages", "later")] {
        assert_eq!(finding(&admin, subject)["state"], state, "{subject}");
    }

    // The launcher could have left code at a judge's address.
    let (chain, judge) = (devnet.anvil.provider(), address_of(stages, "Penalties"));
    chain.anvil_set_code(judge, vec![0].into()).await.unwrap();
    assert_eq!(finding(&admin, "stages")["state"], "lacks");
    chain.anvil_set_code(judge, Bytes::new()).await.unwrap();

    json_with_forge(&admin, &["admin", "stage", "announce", "quorum"]);
    let watched = admin.run(&["watch", "--once"]);
    assert!(watched.stdout.contains("governance has announced"), "{}{}", watched.stdout, watched.stderr);
    assert!(admin.fails(7, &["admin", "stage", "cancel", "qourum"]).contains("not announced"));
    admin.json(&["admin", "stage", "cancel", "quorum"]);
    assert!(admin.fails(7, &["admin", "stage", "install", "quorum"]).contains("not announced"));

    add_keys_by_a_vote(&devnet, &admin).await;
    add_as_administrator(&devnet, &admin, &["slark", "quorum", "usage", "subnets"]).await;
    add_as_administrator(&devnet, &admin, &["functions"]).await;

    // The address book of the launch leads to all that was added since.
    let mut first_book = devnet.book.clone();
    assert_eq!(first_book.add_installed_stages(devnet.anvil.provider()).await.unwrap(), Stage::ALL);
    assert_eq!(first_book, found_book(&devnet, &stages.to_string()));

    add_as_administrator(&devnet, &admin, &["optional"]).await;
    for subject in ["contracts", "rights", "stages", "judges"] {
        assert_eq!(finding(&admin, subject)["state"], "ok", "{subject}");
    }
    let verified = json_with_forge(&admin, &["admin", "verify", "stages", "eraManager", "--out", "sources"]);
    assert_eq!(verified[1]["address"].as_str().unwrap().parse(), Ok(stages));
}
