//! Leases from the tenant's side, over real connections to a test provider.

use alloy::primitives::{Address, B256};
use alloy::providers::Provider as _;
use iono_bindings::{IProviderRegistry, ProviderRecord};
use iono_client::spending_keys::Limits;
use iono_client::{ErrorKind, Manifest, OrderOptions};
use iono_time::HOUR;
use serde_json::Value;

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{HELLO, Person, quick_market};
use crate::shared_client::funded;

fn hello_with_volume() -> String {
    let storage = "[{size: 64Mi}, {name: data, size: 64Mi, attributes: {persistent: true}}]";
    let mount = "    params: {storage: {data: {mount: /data}}}\n    env:";
    HELLO.replace("size: 128Mi", storage).replace("    env:", mount)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_of_an_earlier_release_gets_no_new_keys() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::funded(&devnet);
    let old = ann.write("old.yaml", HELLO);
    let new = ann.write("new.yaml", &HELLO.replace("    env:", "    init: true\n    env:"));
    let refusal = ann.fails(11, &["deploy", new.to_str().unwrap()]);
    assert!(refusal.contains("`init`") && refusal.contains("nothing was sent"), "{refusal}");
    let probed = ann.write("probed.yaml", &HELLO.replace("    env:", "    live: {path: /}\n    env:"));
    let refusal = ann.fails(11, &["deploy", probed.to_str().unwrap()]);
    assert!(refusal.contains("`live`") && refusal.contains("nothing was sent"), "{refusal}");
    let deployed = ann.json(&["deploy", old.to_str().unwrap()]);
    for command in [
        &["update", "1", new.to_str().unwrap()][..],
        &["stats", "1"],
        &["accesses", "1"],
        &["port-forward", "1", ":80"],
        &["shell", "1", "--user", "0"],
    ] {
        let refusal = ann.run(command).stderr;
        assert!(refusal.contains("with a release that lacks"), "{refusal}");
    }
    assert_eq!(ann.json(&["status", "1"])["manifest_hash"], deployed["manifest_hash"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn status_does_not_restart_a_lease_whose_volume_may_be_lost() {
    let devnet = quick_market().await;
    let provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::funded(&devnet);
    ann.json(&["deploy", ann.write("volume.yaml", &hello_with_volume()).to_str().unwrap()]);
    provider.lose_manifests();
    let shown = ann.run(&["status", "1"]).stdout;
    assert!(shown.contains("would then start empty") && !provider.has_manifest(1), "{shown}");
    ann.json(&["send-manifest", "1"]);
    assert!(provider.has_manifest(1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replica_that_has_ended_by_itself_keeps_its_volume_until_its_owner_closes_it() {
    let devnet = quick_market().await;
    let provider =
        FakeProvider::start(&devnet, 1, Behaviour { keeps_volumes: true, ..Behaviour::default() }).await;
    let client = funded(&devnet).await;
    let tokens = client.tokens().await.unwrap();
    let token = client.pick_token(&tokens, None).unwrap();
    let limits = Limits { daily: token.parse("100").unwrap(), max_rate: None, expires_at: None };
    let key = client.create_spending_key("notes", token, Address::repeat_byte(1), limits).await.unwrap();
    let options = OrderOptions { wallet: Some(key.wallet()), ..OrderOptions::default() };
    let order = client.place_order(&Manifest::from_text(hello_with_volume()), &options).await.unwrap();
    let lease = order.wait().await.unwrap().lease;

    // A controller's close finds the paid time over, and its repetition finds the lease closed.
    devnet.anvil.advance(3 * HOUR).await.unwrap();
    client.order(lease).end().await.unwrap();
    assert_eq!(client.order(lease).end().await.unwrap_err().kind, ErrorKind::Refused);
    assert!(!provider.has_deleted_volumes());

    assert!(client.lease(lease).close().await.unwrap().deleted_kept_volumes);
    assert!(provider.has_deleted_volumes());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_is_warned_in_its_last_quarter() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::funded(&devnet);
    ann.json(&["deploy", ann.write("hello.yaml", HELLO).to_str().unwrap()]);
    devnet.anvil.advance(5_500).await.unwrap();
    assert_eq!(ann.json(&["ps"])[0]["warning"]["hours"], 1);
    assert!(ann.run(&["ps"]).stderr.contains("`iono extend 1 24h`"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_is_deployed_used_and_closed() {
    let devnet = quick_market().await;
    let provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let other =
        FakeProvider::start(&devnet, 3, Behaviour { bid: None, matchmaker: false, ..Behaviour::default() })
            .await;
    let ann = Person::funded(&devnet);
    let file = ann.write("hello.yaml", HELLO);
    let file = file.to_str().unwrap();

    let deployed = ann.json(&["deploy", file]);
    assert_eq!(
        (deployed["order"].as_u64(), deployed["lease"].as_u64(), deployed["wallet"].as_u64()),
        (Some(1), Some(1), Some(1))
    );
    assert_eq!(deployed["provider"], provider.id);
    assert_eq!(deployed["rate_per_hour"], "0.02");
    assert!(deployed["urls"][0].as_str().unwrap().starts_with("http://hello-1.localhost:"), "{deployed}");
    assert_eq!(deployed["ports"][0]["port"], 30_053);
    let steps = deployed["transactions"].as_array().unwrap();
    assert_eq!((steps.len(), steps[0]["step"].as_str()), (1, Some("permit_and_create")), "one signature");
    let block = |name: &str| deployed["blocks"][name].as_u64().unwrap();
    assert!(
        block("lease") - block("order") <= 4 && block("confirm") - block("lease") <= 2,
        "{}",
        deployed["blocks"]
    );
    let seconds = |name: &str| deployed["seconds"][name].as_f64().unwrap();
    assert!(seconds("order") <= seconds("lease") && seconds("manifest") <= seconds("ready"));
    assert!(seconds("manifest_to_http") < 5.0);

    // The lease is found by the key alone. A warning comes only when its two hours end soon.
    let ps = ann.run(&["ps", "--json"]);
    let leases: Value = serde_json::from_str(&ps.stdout).unwrap();
    assert_eq!((leases[0]["state"].as_str(), leases[0]["lease"].as_u64()), (Some("active"), Some(1)));
    assert!(leases[0]["warning"].is_null() && !ps.stderr.contains("iono extend"), "{}", ps.stderr);
    let status = ann.json(&["status", "1"]);
    assert_eq!(
        (status["services"][0]["ready"].as_u64(), status["state"].as_str()),
        (Some(1), Some("active"))
    );
    assert!(status["locked"].as_str().unwrap().starts_with("0.0"));

    // The bids explain the match.
    let bids = ann.json(&["bids", "1"]);
    assert_eq!(
        (bids["bids"][0]["won"].as_bool(), bids["winner"].as_u64()),
        (Some(true), Some(provider.id.into()))
    );
    assert_eq!(bids["declined"][0]["provider"], other.id);
    assert_eq!(bids["declined"][0]["reason"], "memory 3 GiB short on the only node");
    let seen = ann.json(&["quote", file]);
    assert_eq!(seen["recent_bids"]["dollars_per_hour"]["bids"], 1);

    workload(&ann, &provider);
    changes(&ann, &provider, file).await;

    let closed = ann.json(&["close", "1"]);
    assert_ne!(closed["refund"], "0");
    assert_eq!(ann.json(&["ps"]).as_array().unwrap().len(), 0);
    let ended = ann.json(&["ps", "--all"]);
    assert_eq!(
        (ended[0]["state"].as_str(), ended[0]["close_reason"].as_str()),
        (Some("closed"), Some("tenant_closed"))
    );
    ann.fails(5, &["close", "1"]);
    let message = ann.fails(8, &["send-manifest", "1"]);
    assert!(message.contains("closed"), "{message}");
}

/// Tests logs, events, shell and file copies.
fn workload(ann: &Person, provider: &FakeProvider) {
    assert_eq!(ann.run(&["logs", "1", "--tail", "2"]).stdout, "line 8\nline 9\n");
    assert_eq!(ann.json(&["logs", "1", "--tail", "1"])[0]["text"], "line 9");
    assert!(
        ann.run(&["events", "1"]).stdout.contains("1970-01-01T00:00:01Z  hello/0  ready  hello/0 serves")
    );
    assert_eq!(ann.json(&["events", "1"])[0]["kind"], "ready");

    let run = ann.run(&["shell", "1", "--no-tty", "--", "/bin/sh", "-c", "echo out; echo err >&2; exit 7"]);
    assert_eq!((run.code, run.stdout.as_str(), run.stderr.as_str()), (7, "out\n", "err\n"));
    let run = ann.run(&["shell", "1", "--json", "--", "/bin/sh", "-c", "echo out; exit 3"]);
    let document: Value = serde_json::from_str(&run.stdout).unwrap();
    assert_eq!(
        (run.code, document["exit_code"].as_i64(), document["stdout"].as_str()),
        (3, Some(3), Some("out\n"))
    );
    let mut fed = ann.command(&["shell", "1", "--no-tty", "--", "cat"]);
    let stdin = ann.write("input", "from a file");
    fed.stdin(std::fs::File::open(stdin).unwrap());
    assert_eq!(crate::person::run(fed.output().unwrap()).stdout, "from a file");
    ann.fails(125, &["shell", "1", "--", "/no/such/program"]);

    let folder = ann.path("tree");
    std::fs::create_dir_all(folder.join("deep")).unwrap();
    std::fs::write(folder.join("deep/file"), "content").unwrap();
    ann.json(&["cp", folder.to_str().unwrap(), "1:hello:/data/"]);
    assert_eq!(
        std::fs::read_to_string(provider.files.path().join("data/data/tree/deep/file")).unwrap(),
        "content"
    );
    let back = ann.path("back");
    ann.json(&["cp", "1:hello:/data/tree/deep/file", back.to_str().unwrap()]);
    assert_eq!(std::fs::read_to_string(&back).unwrap(), "content");
    ann.fails(2, &["cp", "here", "there"]);
    ann.fails(7, &["cp", "1:hello:/nothing", back.to_str().unwrap()]);
    ann.json(&["restart", "1", "--service", "hello"]);
}

/// Tests extension, updates, a lost manifest and ratings.
async fn changes(ann: &Person, provider: &FakeProvider, file: &str) {
    let extended = ann.json(&["extend", "1", "30h"]);
    assert!(extended["seconds_left"].as_u64().unwrap() > 31 * 3_600, "{extended}");

    assert_eq!(ann.json(&["update", "1", file])["changed"], false);
    let other = ann.write("other.yaml", &HELLO.replace("NONCE=hello-ionosphere", "NONCE=other"));
    let updated = ann.json(&["update", "1", other.to_str().unwrap()]);
    assert_eq!(updated["transactions"][0]["step"], "set_manifest_hash");
    assert_eq!(
        (updated["resources_changed"].as_bool(), updated["ready"].as_bool()),
        (Some(false), Some(true))
    );

    let two = ann.write("two.yaml", &HELLO.replace("count: 1", "count: 2"));
    let two = two.to_str().unwrap();
    let message = ann.fails(5, &["update", "1", two, "--max-rate", "0.025"]);
    assert!(message.contains("0.03 an hour, more than the 0.025"), "{message}");
    assert_eq!(ann.json(&["update", "1", two, "--dry-run"])["transactions"][1]["step"], "update");
    // The match fee left the wallet slightly below its bracket, so it is topped up first.
    let updated = ann.json(&["update", "1", two]);
    assert_eq!(
        (updated["old_rate_per_hour"].as_str(), updated["rate_per_hour"].as_str()),
        (Some("0.02"), Some("0.03"))
    );
    assert_eq!(updated["transactions"][1]["step"], "update");
    assert_eq!(ann.json(&["status", "1"])["services"][0]["ready"], 2);

    provider.lose_manifests();
    assert_eq!(ann.json(&["send-manifest", "1"])["changed"], true);
    assert!(provider.has_manifest(1));
    provider.lose_manifests();
    assert_eq!(ann.json(&["status", "1"])["services"][0]["ready"], 2, "status sends it again by itself");
    assert_eq!(ann.json(&["send-manifest", "1", two])["changed"], false);
    let message = ann.fails(10, &["send-manifest", "1", file]);
    assert!(message.contains("iono update"), "{message}");
    let message = ann.fails(5, &["rate", "1", "5"]);
    assert!(message.contains("Ratings_TooShort"), "{message}");
    ann.fails(2, &["rate", "1", "6"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_that_misses_its_confirmation_costs_nothing() {
    let devnet = quick_market().await;
    let provider =
        FakeProvider::start(&devnet, 1, Behaviour { confirms: false, ..Behaviour::default() }).await;
    let ann = Person::funded(&devnet);
    let file = ann.write("hello.yaml", HELLO);
    let mut child = ann.command(&["deploy", file.to_str().unwrap(), "--json"]);
    let child =
        child.stdout(std::process::Stdio::piped()).stderr(std::process::Stdio::piped()).spawn().unwrap();
    let pending = async || {
        let leases = ann.json(&["ps"]);
        (leases[0]["state"] == "pending").then_some(())
    };
    iono_testkit::eventually("the match", std::time::Duration::from_secs(60), pending).await.unwrap();
    devnet.anvil.advance(120).await.unwrap();
    let run = crate::person::run(child.wait_with_output().unwrap());
    assert_eq!(run.code, 11, "{}", run.stderr);
    assert!(
        run.stderr.contains("missed the confirmation")
            && run.stderr.contains(&format!("--deny {}", provider.id)),
        "{}",
        run.stderr
    );
    let wallets = ann.json(&["wallets"]);
    assert_eq!(wallets[0]["balances"][0]["free"], "14.95", "all but the match fee: {wallets}");
    assert_eq!(ann.json(&["provider", "show", &provider.id.to_string()])["state"], "barred");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_update_without_its_deposit_leaves_nothing_to_resume() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::funded(&devnet);
    let file = ann.write("hello.yaml", HELLO);
    ann.json(&["deploy", file.to_str().unwrap()]);
    // The match fee left the wallet below its bracket, and there is nothing left to top it up.
    ann.json(&["send", "85", "--to", "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"]);
    let two = ann.write("two.yaml", &HELLO.replace("count: 1", "count: 2"));
    let message = ann.fails(6, &["update", "1", two.to_str().unwrap()]);
    assert!(message.contains("escrow account 1 lacks"), "{message}");
    let kept = std::fs::read_dir(ann.path("leases")).unwrap().count();
    assert_eq!(kept, 1, "only the manifest that the lease has");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_manifest_lost_on_both_sides_is_replaced() {
    let devnet = quick_market().await;
    let provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::funded(&devnet);
    let file = ann.write("hello.yaml", HELLO);
    let file = file.to_str().unwrap();
    let deployed = ann.json(&["deploy", file]);

    // The local copy is lost; the provider returns it with the salt.
    let kept = ann.run(&["manifest", "get", "1"]);
    std::fs::remove_dir_all(ann.path("leases")).unwrap();
    let message = ann.fails(3, &["send-manifest", "1", file]);
    assert!(message.contains("iono manifest get 1"), "the file alone says nothing: {message}");
    let got = ann.json(&["manifest", "get", "1"]);
    assert_eq!((&got["source"], &got["manifest_hash"]), (&"provider".into(), &deployed["manifest_hash"]));
    assert_eq!(got["manifest"]["services"][0]["env"]["NONCE"], "hello-ionosphere");
    let again = ann.run(&["manifest", "get", "1"]);
    assert_eq!(again.stdout, kept.stdout, "the very bytes that were hashed");
    let salt: B256 = got["salt"].as_str().unwrap().parse().unwrap();
    let bytes = [salt.as_slice(), again.stdout.trim_end().as_bytes()].concat();
    assert_eq!(alloy::primitives::keccak256(bytes).to_string(), got["manifest_hash"].as_str().unwrap());
    assert_eq!(ann.json(&["manifest", "get", "1"])["source"], "kept");
    provider.lose_manifests();
    assert_eq!(ann.json(&["send-manifest", "1", file])["changed"], true);

    // Both copies are lost: the lease is paused without billing until it gets another manifest with the same
    // resources.
    provider.lose_manifests();
    provider.pause(&devnet, 1).await;
    std::fs::remove_dir_all(ann.path("leases")).unwrap();
    assert_eq!(ann.json(&["ps"])[0]["state"], "paused");
    let shown = ann.run(&["status", "1"]).stdout;
    assert!(shown.contains("`iono update 1 FILE`"), "{shown}");
    let message = ann.fails(7, &["manifest", "get", "1"]);
    assert!(message.contains("neither this machine nor the provider"), "{message}");
    let message = ann.fails(3, &["send-manifest", "1"]);
    assert!(message.contains("iono update 1 FILE"), "{message}");
    let two = ann.write("two.yaml", &HELLO.replace("count: 1", "count: 2"));
    let message = ann.fails(5, &["update", "1", two.to_str().unwrap()]);
    assert!(message.contains("is paused") && message.contains("within the same resources"), "{message}");
    let fixed = HELLO.replacen("- global: true\n", "- global: true\n    params: {tee: cpu}\n", 1);
    let fixed = ann.write("fixed.yaml", &fixed);
    let message = ann.fails(10, &["update", "1", fixed.to_str().unwrap()]);
    assert!(message.contains("no provider can serve this yet"), "{message}");
    let updated = ann.json(&["update", "1", file]);
    assert_eq!((&updated["changed"], &updated["resources_changed"]), (&true.into(), &false.into()));
    assert_eq!(updated["transactions"][0]["step"], "set_manifest_hash");
    assert_ne!(updated["manifest_hash"], deployed["manifest_hash"], "another salt");
    let served = async || (ann.json(&["ps"])[0]["state"] == "active").then_some(());
    iono_testkit::eventually("a lease that is billed again", std::time::Duration::from_secs(30), served)
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_deposited_for_the_lease_of_somebody_else() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::funded(&devnet);
    let bob = Person::funded(&devnet);
    ann.json(&["deploy", ann.write("hello.yaml", HELLO).to_str().unwrap()]);
    ann.json(&["delegate", "add", &bob.address().to_string(), "--write"]);
    let before = ann.json(&["wallets"])[0]["balances"][0]["free"].clone();
    let two = bob.write("two.yaml", &HELLO.replace("count: 1", "count: 2"));
    for command in [["extend", "1", "100d"], ["update", "1", two.to_str().unwrap()]] {
        let message = bob.fails(5, &command);
        assert_eq!(ann.json(&["wallets"])[0]["balances"][0]["free"], before, "{command:?}");
        assert!(message.contains("does not own escrow account 1"), "{message}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_deposited_for_an_extension_that_must_fail() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::unfunded(&devnet);
    ann.json(&["faucet", "--amount", "20"]);
    ann.json(&["deploy", ann.write("hello.yaml", HELLO).to_str().unwrap()]);
    let transactions = async || devnet.anvil.provider().get_transaction_count(ann.address()).await.unwrap();
    let assert_refused = async |length: &str, exit_code, reason: &str| {
        let sent_before = transactions().await;
        let message = ann.fails(exit_code, &["extend", "1", length]);
        assert!(message.contains(reason), "{message}");
        assert_eq!(transactions().await, sent_before, "{message}");
    };

    assert_refused("100d", 6, "escrow account 1 lacks").await;
    assert_refused("300d", 5, "LeaseBook_TooLong").await;

    ann.json(&["close", "1"]);
    ann.json(&["withdraw", "all"]);
    assert_refused("24h", 5, "lease 1 is closed").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_that_does_not_settle_can_be_rated() {
    let devnet = quick_market().await;
    let _provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
    let ann = Person::funded(&devnet);
    let file = ann.write("hello.yaml", HELLO);
    ann.json(&["deploy", file.to_str().unwrap()]);
    ann.json(&["extend", "1", "5d"]);
    devnet.anvil.advance(4 * iono_time::DAY).await.unwrap();
    let refusal = ann.run(&["rate", "1", "2"]).stderr;
    assert!(refusal.contains("--settle"), "{refusal}");
    assert_eq!(ann.json(&["rate", "1", "2", "--settle"])["stars"], 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outage_of_the_chain_is_not_blamed_on_the_provider() {
    let anvil = iono_testkit::Anvil::start().await.unwrap();
    let parameters = [("BLOCK_MILLISECONDS", "1000".to_owned())];
    let devnet = iono_testkit::Devnet::deployed_on(anvil, &parameters).await.unwrap();
    let _provider =
        FakeProvider::start(&devnet, 1, Behaviour { confirms: false, ..Behaviour::default() }).await;
    let ann = Person::funded(&devnet);
    let file = ann.write("hello.yaml", HELLO);
    let mut deploy = ann.command(&["deploy", file.to_str().unwrap()]);
    let child = deploy.stderr(std::process::Stdio::piped()).spawn().unwrap();
    let pending = async || (ann.json(&["ps"])[0]["state"] == "pending").then_some(());
    iono_testkit::eventually("the match", std::time::Duration::from_secs(60), pending).await.unwrap();
    devnet.anvil.advance(iono_time::DAY).await.unwrap();

    let failure = crate::person::run(child.wait_with_output().unwrap()).stderr;
    for text in [failure, ann.run(&["status", "1"]).stdout, ann.fails(5, &["mark", "1"])] {
        assert!(text.contains("an outage of the chain") && !text.contains("--deny"), "{text}");
    }
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn only_accounts_with_rights_reach_a_lease() {
        let devnet = quick_market().await;
        let provider = FakeProvider::start(&devnet, 1, Behaviour::default()).await;
        let ann = Person::funded(&devnet);
        let bob = Person::funded(&devnet);
        let file = ann.write("hello.yaml", HELLO);
        ann.json(&["deploy", file.to_str().unwrap()]);

        let message = bob.fails(5, &["logs", "1"]);
        assert!(
            message.contains("has no right to the leases of escrow account 1")
                && message.contains("iono delegate add"),
            "{message}"
        );
        assert_eq!(bob.json(&["ps"]).as_array().unwrap().len(), 0);
        ann.json(&["delegate", "add", &bob.address().to_string()]);
        assert_eq!(bob.run(&["logs", "1", "--tail", "1"]).stdout, "line 9\n");
        // Delegated leases are listed and marked.
        let access = |person: &Person| person.json(&["ps"])[0]["access"].as_str().map(str::to_owned);
        assert_eq!((access(&ann).as_deref(), access(&bob).as_deref()), (Some("owner"), Some("read")));
        assert!(bob.run(&["ps"]).stdout.contains("1 (delegate, reads)"));
        bob.fails(5, &["manifest", "get", "1"]);
        let message = bob.fails(125, &["shell", "1", "--", "true"]);
        assert!(message.contains("may only read"), "{message}");
        ann.json(&["delegate", "add", &bob.address().to_string(), "--write"]);
        assert_eq!(bob.run(&["shell", "1", "--no-tty", "--", "true"]).code, 0);
        assert_eq!(access(&bob).as_deref(), Some("write"));
        assert_eq!(bob.json(&["manifest", "get", "1"])["source"], "provider");
        ann.json(&["delegate", "remove", &bob.address().to_string()]);
        assert_eq!(bob.json(&["ps"]).as_array().unwrap().len(), 0, "the right is gone");

        // Revoked certificates are replaced automatically; only the owner can read the file.
        ann.json(&["revoke", "1"]);
        assert_eq!(ann.run(&["logs", "1", "--tail", "1"]).stdout, "line 9\n");
        let certificates: Vec<_> = std::fs::read_dir(ann.path("certificates")).unwrap().collect();
        assert_eq!(certificates.len(), 1, "one certificate per wallet and key");
        use std::os::unix::fs::PermissionsExt;
        assert_eq!(certificates[0].as_ref().unwrap().metadata().unwrap().permissions().mode() & 0o777, 0o600);

        // A transferred wallet includes its lease.
        ann.json(&["transfer", "1", &bob.address().to_string()]);
        ann.fails(5, &["logs", "1"]);
        assert_eq!(
            (bob.json(&["ps"])[0]["lease"].as_u64(), access(&bob).as_deref()),
            (Some(1), Some("owner"))
        );

        // A server whose key is not pinned in the registry is refused.
        let registry = IProviderRegistry::new(devnet.book.provider_registry, devnet.anvil.provider());
        let record = registry.record(alloy::primitives::U256::from(provider.id)).call().await.unwrap();
        let record = ProviderRecord { pin: B256::repeat_byte(9), ..record };
        let call =
            IProviderRegistry::setRecordCall { provider: alloy::primitives::U256::from(provider.id), record };
        devnet.send(&devnet.anvil.key(1), devnet.book.provider_registry, call).await.unwrap();
        let message = bob.fails(8, &["logs", "1"]);
        assert!(message.contains("is not the provider") && message.contains("do not trust"), "{message}");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_forged_quote_is_refused_before_anything_is_sent() {
        let devnet = quick_market().await;
        let _host =
            FakeProvider::start(&devnet, 1, Behaviour { forges_quotes: true, ..Behaviour::default() }).await;
        let ann = Person::funded(&devnet);
        let file = ann.write("hello.yaml", HELLO);
        ann.json(&["deploy", file.to_str().unwrap()]);
        let two = ann.write("two.yaml", &HELLO.replace("count: 1", "count: 2"));
        let message = ann.fails(8, &["update", "1", two.to_str().unwrap()]);
        assert!(
            message.contains("not signed by the provider's hot key") && message.contains("nothing was sent"),
            "{message}"
        );
        assert_eq!(ann.json(&["ps"])[0]["rate_per_hour"], "0.02");
    }
}
