//! `iono slark` and `iono admin slark`: licenses, operators and what their reports show (SP-46, SP-48).

use alloy::primitives::{B256, Bytes, U256};
use iono_bindings::{AddressBook, IChallengeManager};
use iono_bls::SecretKey;
use iono_challenge::{OperatorVotes, Outcome, ProviderResult};
use iono_identity::{Passphrase, bls_keystore};
use iono_primitives::ProviderId;
use iono_slots::Deployment;
use iono_testkit::{Devnet, ProviderSetup, match_results};
use iono_time::DAY;
use serde_json::{Value, json};

use crate::person::{Person, quick_market};

/// Registers a new BLS key; returns the operator's number and the key.
pub(crate) async fn register(person: &Person) -> (String, SecretKey) {
    let file = person.path("slark-bls.json");
    let path = file.display().to_string();
    person.json(&["operator", "key", "--out", &path]);
    let passphrase = std::fs::read_to_string(person.path("slark-bls.passphrase")).unwrap();
    let secret = bls_keystore::open(&file, &Passphrase::new(passphrase.trim())).await.unwrap();
    let made =
        person.json(&["slark", "register", "--bls-key", &path, "--endpoint", "http://slark.example:7400"]);
    (made["operator"].to_string(), secret)
}

fn states(person: &Person, args: &[&str]) -> Vec<(Value, Value, Value)> {
    let list = person.json(args);
    let read = |one: &Value| (one["license"].clone(), one["operator"].clone(), one["offered_to"].clone());
    list.as_array().unwrap().iter().map(read).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn operators_use_licenses_that_both_owners_agree_on() {
    let devnet = quick_market().await;
    let (admin, ann, bob) = (Person::admin(&devnet), Person::funded(&devnet), Person::funded(&devnet));
    let address = ann.address().to_string();
    admin.json(&["admin", "slark", "grant", &address, &address, &address, "--tier", "1"]);
    let (hers, _) = register(&ann).await;
    let (his, _) = register(&bob).await;
    assert!(ann.fails(5, &["slark", "enter", &hers]).contains("weighs 0, and 10 are needed"));

    let used = ann.json(&["slark", "offer", "1-2", "--to", &hers]);
    assert_eq!((&used["licenses"], &used["accepted"]), (&json!([1, 2]), &json!(true)));
    assert_eq!(ann.json(&["slark", "offer", "3", "--to", &his])["accepted"], false);
    assert_eq!(states(&bob, &["slark", "list", "--operator", &his]), [(json!(3), Value::Null, json!(2))]);
    assert!(ann.fails(5, &["slark", "accept", "3"]).contains("does not own operator 2"));
    bob.json(&["slark", "reject", "3"]);
    assert!(bob.fails(5, &["slark", "accept", "3"]).contains("license 3 is not offered"));
    ann.json(&["slark", "offer", "3", "--to", &his]);
    bob.json(&["slark", "accept", "3"]);

    // One that is refused keeps all from being sent.
    let message = ann.fails(5, &["slark", "release", "1", "9"]);
    assert!(message.contains("license 9"), "{message}");
    assert_eq!(states(&ann, &["slark", "list"])[0], (json!(1), json!(1), Value::Null));
    assert!(ann.fails(5, &["slark", "offer", "1", "--to", &his]).contains("operator 1 uses license 1"));
    assert!(bob.fails(5, &["slark", "offer", "1", "--to", &his]).contains("does not own license 1"));
    assert!(bob.fails(5, &["slark", "enter", &hers]).contains("iono slark status"));
    ann.fails(2, &["slark", "offer", "5-4", "--to", &hers]);

    assert_eq!(ann.json(&["slark", "enter", &hers])["operator"], 1);
    let status = ann.json(&["slark", "status", &hers]);
    assert_eq!((&status["weight"], &status["weight_next"]), (&json!(0), &json!(20)), "{status}");
    assert_eq!((&status["licenses"], &status["secrets_from_era"]), (&json!([1, 2]), &Value::Null));
    let tip = B256::repeat_byte(7).to_string();
    let era = &ann.json(&["slark", "anchor", &hers, &tip])["from_era"];
    assert_eq!(&ann.json(&["slark", "status", &hers])["secrets_from_era"], era);
    assert!(bob.fails(5, &["slark", "anchor", &hers, &tip]).contains("does not own operator 1"));
    assert!(bob.fails(7, &["slark", "status", "9"]).contains("no operator 9"));

    // Tiers: consent, places, and a ban that ends the use.
    let promote = ["admin", "slark", "tier", "1-2", "--to", "3"];
    assert!(admin.fails(5, &promote).contains("iono slark consent"));
    ann.json(&["slark", "consent", "1-2", "--tier", "4"]);
    assert!(admin.fails(5, &promote).contains("iono admin slark places"));
    admin.json(&["admin", "slark", "places", "3", "2"]);
    admin.json(&promote);
    assert_eq!(ann.json(&["slark", "tier"])[2]["taken"], 2);
    assert_eq!(ann.json(&["slark", "status", &hers])["weight_next"], 28);
    admin.json(&["admin", "slark", "ban", "2"]);
    assert!(ann.fails(5, &["slark", "offer", "2", "--to", &hers]).contains("license 2 is banned"));
    admin.json(&["admin", "slark", "ban", "2", "--off"]);
    ann.json(&["slark", "release", "1"]);
    let status = ann.json(&["slark", "status", &hers]);
    assert_eq!((&status["weight_next"], &status["state"]), (&json!(0), &json!("not in the set")), "{status}");
}

/// Signs a report with the operators' keys and submits it for the last slot. Returns the slot's era.
async fn report(
    devnet: &Devnet,
    secrets: &[SecretKey],
    results: &[ProviderResult],
    votes: &[OperatorVotes],
) -> u32 {
    let deployment = Deployment::read(devnet.book.clone(), devnet.anvil.provider()).await.unwrap();
    let (slots, manager) = (deployment.slots, deployment.domain.manager);
    let slot = slots.at(devnet.anvil.now().await.unwrap()) - 1;
    let results: Bytes = results.iter().flat_map(ProviderResult::pack).collect();
    let votes: Bytes = votes.iter().flat_map(OperatorVotes::pack).collect();
    let seed = B256::repeat_byte(1);
    let digest = deployment.domain.report_digest(slot, seed, results.clone(), votes.clone());

    let registry = AddressBook { operator_registry: deployment.registry, ..devnet.book.clone() };
    let roster = match_results::roster(devnet.anvil.provider(), &registry).await.unwrap();
    let set = roster.set_at(slots.era(slot)).unwrap();
    let sign = |operator: u32| Some(secrets[operator as usize - 1].sign(digest.as_slice()));
    let call = IChallengeManager::reportCall {
        slot: U256::from(slot),
        seed,
        results,
        votes,
        quorum: set.quorum(sign).unwrap(),
    };
    devnet.send(&devnet.anvil.key(5), manager, call).await.unwrap();
    slots.era(slot)
}

#[tokio::test(flavor = "multi_thread")]
async fn reports_show_who_agrees_and_which_provider_is_verified() {
    let devnet = quick_market().await;
    let setup = ProviderSetup::new(devnet.anvil.key(1), devnet.anvil.key(2));
    devnet.provider(&setup).await.unwrap();
    let admin = Person::admin(&devnet);
    let ann = Person::funded(&devnet);
    admin.json(&["admin", "slark", "grant", &ann.address().to_string(), "--tier", "1"]);
    let (operator, secret) = register(&ann).await;
    ann.json(&["slark", "offer", "1", "--to", &operator]);
    ann.json(&["slark", "enter", &operator]);
    let show = || ann.json(&["provider", "show", "1"])["challenges"].clone();
    assert_eq!((&show()["verified"], &show()["latest"]), (&json!(false), &json!([])));

    devnet.anvil.advance(2 * DAY).await.unwrap();
    devnet.anvil.mine(1).await.unwrap();
    let result = ProviderResult {
        provider: ProviderId(1),
        outcome: Outcome::Verified,
        missing: 0,
        seats: 5,
        agreeing: 4,
        asked: [50, 40, 1, 0],
        response_ms: 130,
        download: 900,
        upload: 800,
    };
    let votes = OperatorVotes { operator: 1, seats: 5, agreeing: 4 };
    let era = report(&devnet, std::slice::from_ref(&secret), &[result], &[votes]).await;

    let status = ann.json(&["slark", "status", &operator]);
    assert_eq!(status["eras"], json!([{ "era": era, "slots": 1, "seats": 5, "agreeing": 4 }]));
    let table = ann.run(&["slark", "status"]).stdout;
    assert!(table.contains("80.0%") && table.contains("http://slark.example:7400"), "{table}");
    let challenges = show();
    assert_eq!((&challenges["verified"], &challenges["failures"]), (&json!(true), &json!(0)));
    let latest = &challenges["latest"][0];
    assert_eq!((&latest["outcome"], &latest["response_ms"]), (&json!("verified"), &json!(130)));
    let text = ann.run(&["provider", "show", "1"]).stdout;
    assert!(text.contains("ago: passed; it sends 900 Mbit/s"), "{text}");

    let failed = ProviderResult { outcome: Outcome::Failed, missing: 2, ..result };
    devnet.anvil.advance(DAY).await.unwrap();
    devnet.anvil.mine(1).await.unwrap();
    report(&devnet, &[secret], &[failed], &[votes]).await;
    assert_eq!(show()["latest"][0]["missing"], json!(["memory"]));
    assert_eq!(show()["failures"], 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn licenses_are_sold_at_the_shown_price() {
    let devnet = quick_market().await;
    let admin = Person::admin(&devnet);
    let ann = Person::funded(&devnet);
    assert!(ann.fails(5, &["slark", "buy", "1"]).contains("0 licenses of tier 1 are for sale"));
    let sale = ["admin", "slark", "sale", "1", "--count", "6", "--price", "25"];
    assert!(ann.fails(5, &sale).contains("is not allowed"));
    assert!(admin.fails(2, &sale[..6]).contains("--price"));
    admin.json(&sale);
    let tiers = ann.json(&["slark", "tier"]);
    assert_eq!((&tiers[0]["price"], &tiers[0]["for_sale"]), (&json!("25"), &json!(6)));
    assert_eq!((&tiers[5]["price"], &tiers[5]["for_sale"]), (&Value::Null, &json!(0)));

    assert!(
        ann.fails(5, &["slark", "buy", "1", "--count", "7"])
            .contains("6 licenses of tier 1 are for sale, not 7")
    );
    assert!(ann.fails(5, &["slark", "buy", "1", "--max-price", "24.9"]).contains("costs 25 DUSD"));
    assert!(ann.fails(6, &["slark", "buy", "1", "--count", "5"]).contains("125 DUSD are needed"));
    let plan = ann.json(&["slark", "buy", "1", "--count", "3", "--dry-run"]);
    let contracts = plan["transactions"].as_array().unwrap().iter().map(|step| &step["contract"]);
    assert_eq!(contracts.collect::<Vec<_>>(), ["DUSD", "slarkLicense"]);
    let bought = ann.json(&["slark", "buy", "1", "--count", "3", "--max-price", "25"]);
    assert_eq!((&bought["licenses"], &bought["paid"]), (&json!([1, 2, 3]), &json!("75")));
    assert_eq!(ann.json(&["account"])["tokens"][1]["balance"], "25");

    let address = ann.address().to_string();
    let granted =
        admin.json(&["admin", "slark", "grant", &address, &admin.address().to_string(), "--tier", "2"]);
    assert_eq!(granted["granted"][0], json!({ "license": 4, "owner": ann.address() }));
    let list = ann.json(&["slark", "ls"]);
    let read = list.as_array().unwrap().iter().map(|one| (one["license"].as_u64(), one["tier"].as_u64()));
    assert_eq!(
        read.collect::<Vec<_>>(),
        [(1, 1), (2, 1), (3, 1), (4, 2)].map(|(id, tier)| (Some(id), Some(tier)))
    );
    admin.json(&["admin", "slark", "sale", "1", "--count", "0"]);
    assert_eq!(ann.json(&["slark", "tier"])[0]["for_sale"], 0);
}
