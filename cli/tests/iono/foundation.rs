//! `iono admin foundation`: delegates to a new provider and reclaims the stake (SP-4).

use iono_time::DAY;

use crate::person::{Person, quick_market};

#[tokio::test(flavor = "multi_thread")]
async fn the_foundation_delegates_and_takes_back_when_the_promise_ends() {
    let devnet = quick_market().await;
    devnet
        .provider(&iono_testkit::ProviderSetup::new(devnet.anvil.key(1), devnet.anvil.key(2)))
        .await
        .unwrap();
    let (admin, ann) = (Person::admin(&devnet), Person::funded(&devnet));
    assert_eq!(admin.json(&["admin", "foundation", "show"])["delegations"].as_array().unwrap().len(), 0);
    let given = admin.json(&["admin", "foundation", "delegate", "1", "500"]);
    assert_eq!((&given["provider"], &given["delegated"]), (&1.into(), &"500".into()));
    let shown = admin.json(&["admin", "foundation", "show"]);
    assert_eq!(shown["threshold_bp"], 5_000);
    let delegation = &shown["delegations"][0];
    assert_eq!((&delegation["tokens"], &delegation["reclaimable"]), (&"500".into(), &false.into()));
    assert_eq!(
        (&delegation["utilisation_bp"], &delegation["committed_until"]),
        (&0.into(), &given["committed_until"])
    );
    let table = admin.run(&["admin", "foundation", "show"]).stdout;
    assert!(table.contains("0% of 50%") && table.contains("kept for 1"), "{table}");

    // Only the foundation may reclaim, and not before the commitment ends.
    let message = ann.fails(6, &["admin", "foundation", "delegate", "1", "1"]);
    assert!(message.contains("SPON"), "{message}");
    let message = ann.fails(5, &["admin", "foundation", "reclaim", "1", "all"]);
    assert!(message.contains("is not the foundation"), "{message}");
    let message = admin.fails(5, &["admin", "foundation", "reclaim", "1", "all"]);
    assert!(message.contains("leased 0 bp of its capacity, below 5000 bp"), "{message}");
    let message = admin.fails(7, &["admin", "foundation", "reclaim", "1", "501"]);
    assert!(message.contains("less than that"), "{message}");
    admin.fails(7, &["admin", "foundation", "reclaim", "2", "all"]);
    admin.fails(7, &["admin", "foundation", "withdraw"]);

    devnet.anvil.advance(180 * DAY).await.unwrap();
    assert_eq!(admin.json(&["admin", "foundation", "show"])["delegations"][0]["reclaimable"], true);
    let started = admin.json(&["admin", "foundation", "reclaim", "1", "all"]);
    assert_eq!(started["tokens"], "500", "{started}");
    let request = started["request"].to_string();
    ann.fails(5, &["admin", "foundation", "withdraw", &request]);
    devnet.anvil.advance(8 * DAY).await.unwrap();
    // Anyone may withdraw to the foundation.
    assert_eq!(ann.json(&["admin", "foundation", "withdraw"])["withdrawn"], "500");
    let shown = admin.json(&["admin", "foundation", "show"]);
    assert_eq!(
        (&shown["delegations"], &shown["unbonding"]),
        (&serde_json::json!([]), &serde_json::json!([]))
    );

    let successor = ann.address().to_string();
    let replace = ["admin", "foundation", "replace", &successor];
    let message = ann.fails(5, &replace);
    assert!(message.contains("neither the foundation nor an administrator"), "{message}");
    let changes = admin.json(&replace)["changes"].to_string();
    assert!(changes.contains(&format!("make {successor} the foundation")), "{changes}");
    assert_eq!(ann.json(&["admin", "foundation", "show"])["foundation"], serde_json::json!(ann.address()));
}
