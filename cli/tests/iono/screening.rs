//! Orders leave out providers with marks of false ends, with wrong GPUs, or without the attestation that is asked for.

use alloy::primitives::U256;
use alloy::primitives::aliases::U24;
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolCall as _;
use iono_bindings::{AddressBook, ILeaseBook, IOrderBook, IProviderRegistry, OrderWords, order_flags};
use iono_challenge::Outcome;
use iono_measurements::{GpuEntry, GpuOutcome, Report};
use iono_primitives::attributes::Compliance;
use iono_primitives::{Attributes, CloseReason, ProviderId};
use iono_testkit::slark_quorum::result;
use iono_testkit::{Devnet, SlarkQuorum};
use iono_time::{DAY, HOUR};
use serde_json::json;

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{HELLO, Person, quick_market};
use crate::platforms::start_registry;

fn write_manifest(person: &Person, text: &str) -> String {
    // With this policy no registry is asked about the image.
    person.write("app.yaml", &text.replace("IfNotPresent", "Never")).to_str().unwrap().to_owned()
}

/// A provider that sends nothing, so that a test can use its hot key.
fn idle() -> Behaviour {
    Behaviour { bid: None, matchmaker: false, confirms: false, ..Behaviour::default() }
}

/// Checks that the latest order has a list of this kind with only this provider.
async fn assert_lists(devnet: &Devnet, kind: u8, provider: u32) {
    let book = IOrderBook::new(devnet.book.order_book, devnet.anvil.provider());
    let (created, _) = book.OrderCreated_filter().from_block(0).query().await.unwrap().pop().unwrap();
    let words = book.orderWords(created.order).call().await.unwrap();
    let flags = OrderWords::read([words.word0, words.word1]).flags;
    assert_ne!(flags & kind, 0, "the order's flags are {flags}");
    assert_eq!(created.spec.providers.to::<u128>(), u128::from(provider));
}

/// Provider 1 is paid about $100 for lease 1, and then blames its tenant.
async fn end_a_lease_falsely(devnet: &Devnet, tenant: &PrivateKeySigner, hot: &PrivateKeySigner) {
    let book = devnet.book.lease_book;
    let lease = devnet.rent(tenant, hot, "10", 20).await.unwrap().into();
    devnet.anvil.advance(10 * HOUR).await.unwrap();
    let close = ILeaseBook::closeByProviderCall { lease, reason: CloseReason::CrashLoop.code() };
    devnet.send(hot, book, close).await.unwrap();
    devnet.anvil.advance(DAY).await.unwrap();
    devnet.send(tenant, book, ILeaseBook::settleCall { lease }).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_marked_provider_is_shown_and_left_out_until_the_mark_expires() {
    let devnet = quick_market().await;
    let _liar = FakeProvider::start(&devnet, 1, idle()).await;
    let tenant = devnet.anvil.key(7);
    end_a_lease_falsely(&devnet, &tenant, &devnet.anvil.key(2)).await;
    let ann = Person::with_key(&devnet, &tenant);
    let said = ann.run(&["status", "1"]).stderr;
    assert!(said.contains("`iono mark 1`"), "{said}");

    let marked = ann.json(&["mark", "1"]);
    let weight_cents = marked["weight_cents"].as_u64().unwrap();
    assert!((1_199..1_250).contains(&weight_cents), "half of 24% of the rent: {marked}");
    let said = ann.fails(5, &["mark", "1"]);
    assert!(said.contains("marked already"), "{said}");
    assert_eq!(ann.json(&["provider", "show", "1"])["false_ends"]["weight_cents"], weight_cents);
    assert_eq!(ann.json(&["market"])["false_ends"]["1"]["owners"], 1);

    let file = write_manifest(&ann, HELLO);
    let said = ann.fails(11, &["deploy", &file]);
    assert!(said.contains("provider 1 is left out: you have marked"), "{said}");
    ann.json(&["deploy", &file, "--allow", "1", "--dry-run"]);
    let _other = FakeProvider::start(&devnet, 3, idle()).await;
    ann.run(&["deploy", &file, "--timeout", "1s"]);
    assert_lists(&devnet, order_flags::DENY_LIST, 1).await;

    // Another contract stands for the ratings of an earlier release, which lack the functions of marks.
    let book = AddressBook { ratings: devnet.book.escrow, ..devnet.book.clone() };
    let earlier = ann.write("earlier.json", &serde_json::to_string(&book).unwrap());
    let earlier = earlier.to_str().unwrap();
    assert_eq!(ann.json(&["--address-book", earlier, "quote", &file])["providers"]["eligible"], 2);
    let said = ann.run(&["--address-book", earlier, "mark", "1"]).stderr;
    assert!(said.contains("have no marks"), "{said}");

    assert_eq!(ann.json(&["quote", &file])["providers"]["lacking"], json!({ "false_ends": 1 }));
    devnet.anvil.advance(60 * DAY).await.unwrap();
    devnet.anvil.mine(1).await.unwrap();
    assert_eq!(ann.json(&["quote", &file])["providers"]["eligible"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_providers_ends_for_abuse_are_shown_and_weighed() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, idle()).await;
    let (tenant, hot) = (devnet.anvil.key(7), devnet.anvil.key(2));
    let ann = Person::with_key(&devnet, &tenant);
    let lease = devnet.rent(&tenant, &hot, "10", 20).await.unwrap().into();
    assert_eq!(ann.json(&["market"])["abuse_ends"], json!({}));

    devnet.anvil.advance(HOUR).await.unwrap();
    let close = ILeaseBook::closeByProviderCall { lease, reason: CloseReason::PolicyViolation.code() };
    devnet.send(&hot, devnet.book.lease_book, close).await.unwrap();
    let expected = json!({ "ended": 1, "leases": 1, "left_out_chance": 5.0 / 30.0 });
    assert_eq!(ann.json(&["provider", "show", "1"])["abuse_ends"], expected);
    let shown = ann.run(&["market"]).stdout;
    assert!(shown.contains("1 of 1 recent leases; left out of 17% of orders"), "{shown}");
    ann.json(&["mark", "1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn attested_does_not_take_the_owners_word() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    claim_hipaa(&devnet).await;
    let ann = Person::funded(&devnet);
    let admin = Person::admin(&devnet);
    let hipaa = HELLO.replace("pricing:", "attributes: {compliance: [hipaa]}\n      pricing:");
    let file = write_manifest(&ann, &hipaa);
    assert_eq!(ann.json(&["quote", &file])["providers"]["eligible"], 1);
    let said = ann.fails(125, &["run", &start_registry().await, "--attested", "--", "true"]);
    assert!(said.contains("has not attested"), "{said}");

    admin.json(&["admin", "provider", "attest", "1", "--compliance", "soc2"]);
    let said = ann.fails(11, &["deploy", &file, "--attested", "--allow", "1"]);
    assert!(said.contains("has not attested"), "{said}");
    let file = write_manifest(&ann, &hipaa.replace("[hipaa]", "[hipaa], attested: true"));
    assert_eq!(ann.json(&["quote", &file])["providers"]["lacking"], json!({ "attested": 1 }));

    admin.json(&["admin", "provider", "attest", "1", "--compliance", "hipaa"]);
    assert_eq!(ann.json(&["provider", "show", "1"])["attested"]["compliance"], json!(["hipaa"]));
    assert_eq!(ann.json(&["deploy", &file])["provider"], 1);
    assert_lists(&devnet, order_flags::ALLOW_LIST, 1).await;
}

async fn claim_hipaa(devnet: &Devnet) {
    let registry = devnet.book.provider_registry;
    let provider = U256::ONE;
    let mut record =
        IProviderRegistry::new(registry, devnet.anvil.provider()).record(provider).call().await.unwrap();
    let tiers = Attributes { compliance: [Compliance::Hipaa].into(), ..Attributes::default() };
    record.attributes = U24::from(tiers.packed());
    devnet
        .send(&devnet.anvil.key(1), registry, IProviderRegistry::setRecordCall::new((provider, record)))
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn cards_that_were_found_wrong_get_no_orders_until_they_pass() {
    let devnet = quick_market().await;
    let _provider =
        FakeProvider::start(&devnet, 1, Behaviour { gpus: &[("h100-sxm-80gi", 2)], ..idle() }).await;
    let quorum = SlarkQuorum::of_one(&devnet, &devnet.admin()).await.unwrap();
    let publish = async |outcome| {
        quorum.end_slot(&[result(1, Outcome::Verified)]).await.unwrap();
        // Registering another model after the check is no way out.
        let entry =
            GpuEntry { outcome, ..GpuEntry::unknown(ProviderId(1), "h100-pcie-80gi".parse().unwrap()) };
        quorum.publish(&Report { gpus: vec![entry], responses: Vec::new() }).await.unwrap();
    };
    let ann = Person::funded(&devnet);
    publish(GpuOutcome::Wrong).await;
    publish(GpuOutcome::Unknown).await;
    assert_eq!(ann.json(&["quote", &write_manifest(&ann, HELLO)])["providers"]["eligible"], 1);

    let gpu = "gpu: {units: 1, attributes: {vendor: {nvidia: [{model: h100}]}}}\n        memory:";
    let file = write_manifest(&ann, &HELLO.replace("memory:", gpu));
    for said in [
        ann.fails(11, &["deploy", &file]),
        ann.fails(125, &["run", &start_registry().await, "--verified", "--gpu", "h100", "--", "true"]),
    ] {
        assert!(said.contains("found its GPUs wrong"), "{said}");
    }
    publish(GpuOutcome::Measured).await;
    assert_eq!(ann.json(&["quote", &file])["providers"]["eligible"], 1);
}
