//! `iono admin successor` and `iono move`: a market in stages succeeds one that was launched whole.

use iono_bindings::AddressBook;
use iono_testkit::Devnet;
use iono_time::DAY;
use serde_json::{Value, json};

use crate::admin_stages::with_forge;
use crate::person::{Person, Run};

const NEWS: &str = "as this one's successor";

/// Launches a market with leases alone, which takes no token but SPON.
fn launch(devnet: &Devnet, founder: &Person, further_plan: &str) -> Run {
    let predecessor = devnet.book.deployer.unwrap();
    let plan = format!("stages = ['leases']\nparameters.predecessor = '{predecessor}'\n{further_plan}");
    founder.write("plan.toml", &plan);
    with_forge(founder, &["admin", "deploy", "--plan", "plan.toml", "--out", "next.json", "--dev"])
}

#[tokio::test(flavor = "multi_thread")]
async fn free_money_moves_only_after_the_handover() {
    let devnet = Devnet::start().await.unwrap();
    let (admin, founder) = (Person::admin(&devnet), Person::with_key(&devnet, &devnet.anvil.key(5)));
    let refused = launch(&devnet, &founder, "balances.deployer = 1");
    assert!(refused.stderr.contains("its launch mints none"), "{}", refused.stderr);
    let launched = launch(&devnet, &founder, "");
    assert_eq!(launched.code, 0, "{}", launched.stderr);
    let next = AddressBook::load(founder.path("next.json")).unwrap();
    assert_eq!(next.spon, devnet.book.spon);

    let (own, successor) = (admin.address().to_string(), founder.address().to_string());
    let name = ["admin", "successor", "name", &successor];
    assert!(admin.run(&name).stderr.contains("successor deploy"));
    founder.json(&["admin", "successor", "deploy"]);
    assert!(admin.run(&["admin", "successor", "name", &own]).stderr.contains("no other market"));
    assert_ne!(founder.run(&name).code, 0, "only governance names a successor");
    admin.json(&name);
    assert_eq!(admin.json(&["admin", "successor", "withdraw"])["successor"], Value::Null);
    let named = admin.json(&name)["successor"].clone();
    assert_eq!(admin.json(&name), json!({ "successor": named, "transactions": [] }));

    let tenant = Person::funded(&devnet);
    devnet.give_spon(tenant.address(), 7).await.unwrap();
    tenant.json(&["deposit", "7", "--token", "SPON"]);
    assert!(tenant.run(&["deposit", "5"]).stderr.contains(NEWS));
    assert!(tenant.run(&["watch", "--once"]).stdout.contains("market:successor"));
    assert!(tenant.run(&["move"]).stderr.contains("nothing can move"));

    devnet.anvil.advance(14 * DAY).await.unwrap();
    assert_eq!(tenant.json(&["admin", "successor", "hand-over"])["successor"]["status"], "open");
    let moved = tenant.json(&["move"]);
    assert_eq!(moved["moved"], json!([{ "token": "SPON", "amount": "7", "wallet": 1 }]));
    assert_eq!(moved["not_taken"], json!(["DUSD"]));
    let there = tenant.json(&["wallets", "--address-book", moved["address_book"].as_str().unwrap()]);
    assert!(there.to_string().contains(r#""free":"7""#), "{there}");
    assert_ne!(admin.run(&["admin", "mint", "1", "--to", &own]).code, 0, "the former market mints no more");
}
