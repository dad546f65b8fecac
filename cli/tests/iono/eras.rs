//! `iono rewards` and `iono tier` after closed eras, with the figures of the example in docs/concepts/rewards.md.

use alloy::primitives::U256;
use iono_bindings::IProviderRegistry;
use iono_challenge::Outcome;
use iono_testkit::slark_quorum::result;
use iono_testkit::{Devnet, ProviderSetup, SlarkQuorum};
use serde_json::{Value, json};

use crate::person::{Person, quick_market};

/// Provider 1 has 16 units, trust tier 3 and 600 SPON of its owner. Ann has delegated 400 and owns the only license. It
/// passed a challenge in one era, and was online throughout the next.
pub(crate) async fn after_an_era(devnet: &Devnet) -> (Person, SlarkQuorum<'_>) {
    let key = |index| devnet.anvil.key(index);
    let provider = devnet
        .provider(&ProviderSetup { stake: 600, ..ProviderSetup::new(key(1), key(2)) })
        .await
        .unwrap()
        .into();
    let promote = IProviderRegistry::setTrustTierCall { provider, tier: U256::from(3) };
    devnet.send(&devnet.admin(), devnet.book.provider_registry, promote).await.unwrap();
    devnet.delegate(&key(7), devnet.book.staking_manager, provider, 400).await.unwrap();
    let quorum = SlarkQuorum::of_one(devnet, &key(7)).await.unwrap();
    short_era(&quorum).await;
    for _ in 0..24 {
        quorum.end_slot(&[]).await.unwrap();
    }
    quorum.close_reported().await.unwrap();
    (Person::with_key(devnet, &key(7)), quorum)
}

/// An era with one report.
async fn short_era(quorum: &SlarkQuorum<'_>) {
    quorum.end_slot(&[result(1, Outcome::Verified)]).await.unwrap();
    quorum.end_era().await.unwrap();
    quorum.close_reported().await.unwrap();
}

fn rounded(amount: &Value) -> String {
    format!("{:.5}", amount.as_str().unwrap().parse::<f64>().unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn stakers_see_and_claim_what_they_earned() {
    let devnet = quick_market().await;
    let ((ann, quorum), admin) = (after_an_era(&devnet).await, Person::admin(&devnet));
    let owner = Person::with_key(&devnet, &devnet.anvil.key(1));
    let tier = ann.json(&["tier", "1"]);
    assert_eq!(
        (&tier["latest"]["liveness"], &tier["next_era"]["reward"]),
        (&json!("0.864"), &json!("0.864"))
    );
    assert_eq!(tier["promotion"]["missing"], json!([]), "a provider without ratings needs none");
    assert_eq!(tier["promotion"]["eras"], 2);
    assert!(tier["demotion"].is_null(), "{tier}");
    assert!(ann.run(&["tier", "1"]).stdout.contains("16 units are proven, the stake covers 10"));
    assert_eq!(ann.json(&["rewards", "eras"])["closed"][0]["minted"], "1728.864");

    let from_era = owner.json(&["rewards", "commission", "1", "7.5"])["from_era"].clone();
    let shown = ann.json(&["rewards", "show"]);
    let pool = &shown["pools"][0];
    assert_eq!([&pool["claimable"], &pool["next_era"]].map(rounded), ["0.31104"; 2]);
    assert_eq!(pool["commission_changes"], json!([{ "from_era": from_era, "bp": 750 }]));
    assert_eq!(
        (&shown["earned"][0]["spon"], &shown["earned"][1]["spon"]),
        (&json!("861.408"), &pool["claimable"])
    );
    assert_eq!(rounded(&owner.json(&["rewards", "claim"])["paid"]), "0.55296");
    assert_eq!(owner.json(&["rewards", "claim"])["transactions"], json!([]));

    ann.json(&["stake", "undelegate", "1", "100"]);
    ann.json(&["rewards", "auto", "1", "restake"]);
    ann.json(&["rewards", "delegate-to", "1"]);
    let claimed = ann.json(&["rewards", "claim"]);
    assert_eq!([&claimed["paid"], &claimed["delegated"]].map(rounded), ["344.56320", "1378.56384"]);
    admin.json(&["admin", "foundation", "delegate", "1", "500"]);
    short_era(&quorum).await;
    // The list counts the same shares as the contract: neither the new ones nor those that left.
    let shown = ann.json(&["rewards", "show", "--eras", "1"]);
    assert_eq!(shown["earned"][1]["spon"], shown["pools"][0]["claimable"], "{shown}");

    short_era(&quorum).await;
    let foundation = devnet.book.foundation_delegation.unwrap().to_string();
    let claimed = ann.json(&["rewards", "claim", "--account", &foundation]);
    assert_eq!(claimed["transactions"][1]["step"], "forward_rewards");

    owner.json(&["provider", "step-down", "1", "7"]);
    assert_eq!(ann.json(&["tier", "1"])["next_era"]["reward"], "0");
    short_era(&quorum).await;
    let refused = ann.run(&["rewards", "classes", "1", "--enter"]);
    assert!(refused.stderr.contains("that meets a trust tier"), "{}", refused.stderr);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_that_meets_its_tier_is_paid_by_the_distributor() {
    let devnet = quick_market().await;
    let ((ann, quorum), admin) = (after_an_era(&devnet).await, Person::admin(&devnet));
    let distributor = devnet.book.class_rewards.unwrap().to_string();
    admin.json(&["send", "9000", "--to", &distributor, "--token", "SPON"]);
    quorum.end_era().await.unwrap();
    short_era(&quorum).await;
    let entered = ann.json(&["rewards", "classes", "1", "--enter"]);
    assert_eq!(
        (&entered["classes"][0]["share"], &entered["classes"][1]["share"]),
        (&json!("5184"), &json!("0"))
    );
    short_era(&quorum).await;
    let paid = ann.json(&["rewards", "classes", "1", "--claim"]);
    assert_eq!((&paid["era"], &paid["free"]), (&Value::Null, &json!("360")));
}
