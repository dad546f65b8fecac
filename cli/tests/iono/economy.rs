//! `iono swap`, committees, amendments and the council, on a market with all optional parts.

use alloy::primitives::{B256, keccak256};
use alloy::sol_types::SolValue as _;
use iono_bindings::IFunctionBook;
use iono_testkit::{Devnet, ProviderSetup};
use iono_time::DAY;
use serde_json::{Value, json};

use crate::gov::{pass, voters};
use crate::person::{Person, quick_market};

fn run(person: &Person, line: &str) -> Value {
    person.json(&line.split(' ').collect::<Vec<_>>())
}

fn refused(person: &Person, code: i32, line: &str, why: &str) {
    let text = person.fails(code, &line.split(' ').collect::<Vec<_>>());
    assert!(text.contains(why), "{line}: {text}");
}

fn spon(person: &Person) -> Value {
    run(person, "account")["tokens"][0]["balance"].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn holders_trade_and_committees_pay() {
    let plain = quick_market().await;
    refused(&Person::unfunded(&plain), 3, "swap show", "without `swap_router`");
    let devnet = plain.with_economy().await.unwrap();
    let (admin, ann) = (Person::admin(&devnet), Person::funded(&devnet));
    trade(&devnet, &admin, &ann).await;
    claim(&devnet, &admin, &ann).await;
    mine(&devnet, &admin, &ann).await;
    overrule(&devnet, &admin, &ann).await;
}

async fn trade(devnet: &Devnet, admin: &Person, ann: &Person) {
    assert_eq!(run(ann, "swap wrap 30")["received"], "30");
    assert_eq!(run(ann, "swap unwrap 30")["received"], "30");
    refused(admin, 5, "swap sell 100000", "--slippage");
    let received = run(admin, "swap sell 100")["received"].as_str().unwrap().to_owned();
    assert!(received.starts_with("99.69"), "{received}");

    let (first, second) =
        (admin.path("first.json").display().to_string(), admin.path("second.json").display().to_string());
    assert_eq!(run(admin, &format!("swap order sell 500 --price 0.1 --out {first}"))["buys"], "50");
    run(admin, &format!("swap order sell 5 --price 1 --for 1h --out {second}"));
    refused(ann, 5, &format!("swap fill {first} --pay 49"), "more than you pay");
    assert_eq!(run(ann, &format!("swap fill {first} --take 400 --pay 40"))["paid"], "40");
    run(admin, &format!("swap cancel {first}"));
    refused(ann, 5, &format!("swap fill {first} --pay 50"), "filled or cancelled");
    devnet.anvil.advance(2 * 3_600).await.unwrap();
    refused(ann, 5, &format!("swap fill {second} --pay 5"), "expired");
    assert_eq!(spon(ann), "400");

    refused(admin, 5, "admin split 10 5 5 40 20 10 5", "do not add up");
    run(admin, "admin split 0 0 0 20 0 20 0");
    run(admin, "admin reserve reset");
    run(admin, &format!("admin reserve sweep STB --to {}", ann.address()));
    assert!(run(ann, "swap show")["split"].as_str().unwrap().starts_with("80% cost"));
}

async fn claim(devnet: &Devnet, admin: &Person, ann: &Person) {
    let claim = "gov motion claim insurance 500 --purpose Damage --evidence log\n\x1b[8m";
    refused(ann, 5, claim, "is inactive");
    run(admin, "gov committee delegate insurance 2000000");
    run(admin, &format!("send 300 --token SPON --to {}", devnet.book.insurance_fund.unwrap()));
    devnet.anvil.advance(2).await.unwrap();
    let filed = run(ann, claim);
    assert_eq!(filed["effect"], format!("pay 500 SPON of insurance to {} for damage", ann.address()));
    assert_eq!(filed["evidence"], r"log\n\u{1b}[8m");
    run(ann, claim);
    for motion in [1, 2] {
        assert_eq!(run(admin, &format!("gov motion vote {motion} yes"))["state"], "waiting");
    }
    refused(admin, 5, "gov committee withdraw insurance all", "locks");
    refused(ann, 5, "gov motion close 1", "waits");
    assert_eq!(run(admin, "admin committee cancel 2")["changes"], json!(["cancel motion 2 of a committee"]));
    devnet.anvil.advance(7 * DAY).await.unwrap();
    assert_eq!(run(ann, "gov motion close 1")["result"], "300");
    assert_eq!(run(ann, "gov motion close 2")["state"], "cancelled");
    assert_eq!(spon(ann), "680");
    assert_eq!(run(admin, "gov motion list")[1]["fee"], "20");
    assert_eq!(run(admin, "gov motion close 1")["fee"], "0");
}

/// Governance erases Ann's mark on a provider, and lets her flag on a function stand.
async fn overrule(devnet: &Devnet, admin: &Person, ann: &Person) {
    let setup = ProviderSetup::new(devnet.anvil.key(12), devnet.anvil.key(13));
    let provider = devnet.provider(&setup).await.unwrap();
    run(admin, "gov committee delegate complaints 2000000");
    run(admin, "gov committee delegate flags 2000000");
    devnet.anvil.advance(2).await.unwrap();
    run(ann, &format!("fn complain {provider} --evidence log"));
    run(ann, &format!("fn flag {}/hello ddos --evidence log", devnet.anvil.key(5).address()));
    run(admin, "gov motion vote 4 yes");
    run(admin, "gov motion vote 5 yes");
    devnet.anvil.advance(DAY).await.unwrap();
    for motion in [4, 5] {
        let closed = run(ann, &format!("gov motion close {motion}"));
        assert!(closed["status"].as_str().unwrap().contains("80 SPON are held for"), "{closed}");
    }
    assert_eq!(spon(ann), "480");

    let erased = run(admin, &format!("admin committee unmark {provider}"));
    assert!(erased["changes"][0].as_str().unwrap().starts_with("erase the committee's marks"), "{erased}");
    devnet.anvil.advance(14 * DAY).await.unwrap();
    let undone = run(ann, "gov motion close 4");
    assert_eq!(undone["status"], "passed; governance has undone it, and the filer has lost 80 SPON");
    assert_eq!(run(ann, "gov motion close 5")["status"], "passed");
    assert_eq!(spon(ann), "560");
}

async fn mine(devnet: &Devnet, admin: &Person, ann: &Person) {
    let (owner, name) = (devnet.anvil.key(5), B256::right_padding_from(b"hello"));
    let create = IFunctionBook::createCall { name, token: 1, delay: 0 };
    devnet.send(&owner, devnet.book.function_book.unwrap(), create).await.unwrap();
    run(admin, "gov committee delegate app-mining 2000000");
    run(admin, &format!("send 70 --token SPON --to {}", devnet.book.app_mining.unwrap()));
    devnet.anvil.advance(2).await.unwrap();
    assert_eq!(run(ann, "gov motion mining")["motion"], 3);
    refused(admin, 2, "gov motion vote 3 yes", "id of a function");
    run(admin, &format!("gov motion vote 3 {}", keccak256((owner.address(), name).abi_encode())));
    devnet.anvil.advance(12 * DAY).await.unwrap();
    run(ann, "gov motion close 3");
    let owner = Person::with_key(devnet, &owner);
    run(&owner, "fn bond hello 60");
    assert_eq!(spon(&owner), "10");
    run(&owner, "fn bond hello --notice");
    devnet.anvil.advance(14 * DAY).await.unwrap();
    run(&owner, "fn bond hello --withdraw");
    assert_eq!(spon(&owner), "70");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_council_is_elected_and_an_amendment_takes_four_votes() {
    let devnet = quick_market().await.with_economy().await.unwrap();
    let (admin, (ann, _)) = (Person::admin(&devnet), voters(&devnet).await);
    let members: Vec<Person> =
        (10..15).map(|index| Person::with_key(&devnet, &devnet.anvil.key(index))).collect();
    let accounts: Vec<_> = (10..15).map(|index| devnet.anvil.key(index).address()).collect();
    run(&admin, "admin hand-over");
    run(&admin, &format!("admin council nominator {} 6", devnet.admin().address()));
    run(&admin, &format!("admin role administrator {}", devnet.book.amendments.unwrap()));
    let opened = run(&ann, "gov council election");
    assert!(opened["status"].as_str().unwrap().contains("a seat needs the votes of 4"), "{opened}");
    run(&admin, &format!("gov council vote {} 10000", accounts[0]));
    for account in &accounts[1..] {
        run(&admin, &format!("gov council nominate {account}"));
    }
    let proposed = ann.json(&["gov", "propose", "--title", "Council", "admin council empower"]);
    assert_eq!(proposed["changes"][0], "let council schedule any call of the timelock without a vote");
    pass(&devnet, &ann, "1").await;
    devnet.anvil.advance(9 * DAY).await.unwrap();
    for account in &accounts {
        run(&admin, &format!("gov council vote {account} 500000"));
    }
    devnet.anvil.advance(14 * DAY).await.unwrap();
    assert_eq!(run(&ann, "gov council election")["members"].as_array().unwrap().len(), 5);
    refused(&admin, 5, "gov council withdraw", "possible from");
    let moved =
        members[0].json(&["gov", "council", "propose", "--title", "Fees", "admin terms set commission=1500"]);
    assert_eq!(
        moved["motions"][0]["changes"],
        json!(["change the terms of new orders: commission 2000 → 1500 bp"])
    );
    for member in &members[1..] {
        run(member, "gov council approve 1");
    }
    // This is time for a day's delay, a day without blocks, and the longest vote.
    devnet.anvil.advance(8 * DAY).await.unwrap();
    refused(&ann, 5, "gov council execute 1", "another state");
    devnet.anvil.advance(DAY).await.unwrap();
    assert_eq!(run(&ann, "gov council execute 1")["motions"][0]["state"], "executed");
    assert_eq!(run(&admin, "gov council withdraw")["locked"], "0");
    run(&admin, "admin council dissolve");
    let dissolved = run(&ann, "gov council show");
    assert_eq!(dissolved["members"], json!([]));
    assert_eq!(dissolved["phase"], "due");

    let amend = ["gov", "propose", "--amendment", "--title", "Fees", "admin terms set commission=1000"];
    for step in 1..=4 {
        assert_eq!(run(&ann, "admin terms show")["commission"], 1_500);
        let words = ann.json(&amend)["changes"][0].as_str().unwrap().to_owned();
        assert!(
            words.starts_with(&format!("step {step} of 4")) && words.ends_with("1500 → 1000 bp"),
            "{words}"
        );
        pass(&devnet, &ann, &(step + 1).to_string()).await;
        assert!(step != 1 || ann.fails(5, &amend).contains("would expire"));
        devnet.anvil.advance(85 * DAY).await.unwrap();
    }
    assert_eq!(run(&ann, "admin terms show")["commission"], 1_000);

    // Once amendments bind, a remedy still takes one vote.
    run(&admin, &format!("admin role administrator {} --revoke", devnet.book.timelock.unwrap()));
    let replace = format!("admin guardian set {}", accounts[0]);
    let remedy = ann.json(&["gov", "propose", "--amendment", "--title", "Guardian", &replace]);
    assert!(remedy["changes"][0].as_str().unwrap().starts_with("step 4 of 4"), "{remedy}");
    pass(&devnet, &ann, &remedy["proposal"].to_string()).await;
    assert_eq!(run(&ann, "admin guardian show")["guardian"], json!(accounts[0]));
}
