//! Spending keys and `--renew`, as an owner and a signer use them.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Stdio;

use alloy::primitives::{B256, U256};
use iono_bindings::IERC20;
use iono_bindings::ISpendingKey::{self, SpendingKey_NotRenewable};
use iono_client::spending_keys::{Credential, group_id};
use iono_client::{Client, ErrorKind};
use iono_e2e::cli::{number, text};
use iono_e2e::jobs::{dollars, ended, leases_left, run};
use iono_e2e::{Iono, Market, Network, hello, http};
use iono_primitives::LeaseState;
use iono_testkit::guide::Guide;
use tokio::io::{AsyncBufReadExt as _, BufReader};

/// A computer that has a market's addresses and a spending key's file, and nothing else.
async fn signers_computer(network: &Network, name: &str, secret_file: &str) -> Iono {
    let plain = Iono::new(network.dir().join(name)).unwrap();
    let book = network.book_path.to_str().unwrap();
    plain.json(&["init", "--rpc", &network.anvil.url(), "--address-book", book]).await.unwrap();
    let secret = plain.home().join("secret");
    std::fs::copy(secret_file, &secret).unwrap();
    let iono = iono_testkit::binary("iono").unwrap();
    let script = plain.home().join("iono");
    let lines = format!("#!/bin/sh\nIONO_SPENDING_KEY=$(cat {secret:?}) exec {iono:?} \"$@\"\n");
    std::fs::write(&script, lines).unwrap();
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o700)).unwrap();
    plain.with_binary(script)
}

async fn assert_refused(user: &Iono, args: &[&str], kind: ErrorKind, reason: &str) {
    let (code, stderr) = user.expect_failure(args).await.unwrap();
    assert!(code == kind as i32 && stderr.contains(reason), "iono {args:?} ended with {code}: {stderr}");
}

/// Kills a deployment as soon as its order is in a block.
async fn interrupt_after_order(user: &Iono, args: &[&str]) {
    let mut child = user.command(args).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    let mut seen = Vec::new();
    while let Some(line) = lines.next_line().await.unwrap() {
        if line.ends_with("is placed") {
            return child.kill().await.unwrap();
        }
        seen.push(line);
    }
    panic!("nothing was ordered: {seen:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_deployment_renews_after_resume_and_returns_its_money() {
    let market = Market::open().await.unwrap();
    let owner = &market.tenant;
    let manifest = hello::manifest(market.network.dir(), "renewing", 1).unwrap();
    let too_short = ["deploy", &manifest, "--renew", "--duration", "2d", "--renew-for", "1d"];
    assert_refused(owner, &too_short, ErrorKind::Usage, "nothing to renew").await;
    assert_eq!(owner.json(&["spending-key", "ls"]).await.unwrap(), serde_json::json!([]));

    interrupt_after_order(owner, &["deploy", &manifest, "--renew", "--renew-for", "180d"]).await;
    let resumed = owner.json(&["deploy", "--resume"]).await.unwrap();
    let lease = number(&resumed, "/0/lease").unwrap();
    let id = lease.to_string();
    assert_eq!(resumed[0]["renewal"]["state"], "waiting");
    assert_eq!(resumed[0]["renewal"]["period_seconds"], iono_time::WEEK);
    assert_eq!(market.lease_words(lease).await.unwrap().duration, iono_time::WEEK as u32);

    let larger = hello::manifest(market.network.dir(), "renewing", 2).unwrap();
    let (code, _, stderr) = ended(owner.command(&["update", &id, &larger])).await.unwrap();
    assert!(code == 0 && stderr.contains("the budget renews lease"), "{stderr}");

    // Whatever the owner withdraws, the renewals keep their money.
    let withdrawn = owner.output(&["withdraw", "all"]).await.unwrap();
    assert!(String::from_utf8_lossy(&withdrawn.stderr).contains("is in use and keeps"), "{withdrawn:?}");
    assert_eq!(owner.json(&["ps"]).await.unwrap()[0]["renewal"]["state"], "waiting");
    let wallet = number(&resumed, "/0/wallet").unwrap().to_string();
    owner.json(&["withdraw", "all", "--wallet", &wallet]).await.unwrap();
    assert_eq!(owner.json(&["status", &id]).await.unwrap()["renewal"]["state"], "no_funds");

    owner.json(&["extend", &id, "--no-renew"]).await.unwrap();
    assert!(owner.json(&["status", &id]).await.unwrap().get("renewal").is_none());
    assert_refused(owner, &["extend", &id, "1h", "--renew"], ErrorKind::Usage, "provider's gas").await;
    // With a period of 30 days, the week that is left is less than half of one.
    let first_end = market.lease_words(lease).await.unwrap().end;
    owner.json(&["extend", &id, "30d", "--renew", "--renew-for", "90d"]).await.unwrap();
    // Anybody may renew. The provider can be first, and this call is then refused.
    let anvil = &market.network.anvil;
    let stranger =
        Client::builder([anvil.url().parse().unwrap()], market.network.book.clone()).signer(anvil.key(0));
    let renewed = stranger.connect().await.unwrap().lease(lease).renew().await;
    assert!(
        renewed.as_ref().err().is_none_or(|error| error.is_revert::<SpendingKey_NotRenewable>()),
        "{renewed:?}"
    );
    assert_eq!(market.lease_words(lease).await.unwrap().end, first_end + 30 * iono_time::DAY);

    owner.json(&["close", &id]).await.unwrap();
    assert_eq!(owner.json(&["withdraw", "all"]).await.unwrap()["free"], "0");
    assert_eq!(leases_left(owner).await.unwrap(), 0);
    let left = dollars(owner).await.unwrap();
    assert!((99.0..100.0).contains(&left), "{left}");
}

async fn eligible_providers(user: &Iono, manifest: &str) -> u64 {
    number(&user.json(&["quote", manifest]).await.unwrap(), "/providers/eligible").unwrap()
}

/// Lets a key's signer claim the service `chat`, as a controller does.
async fn claim_chat(market: &Market, key: &serde_json::Value) {
    let secret = std::fs::read_to_string(text(key, "/secret_file").unwrap()).unwrap();
    let signer = market.network.anvil.signing(secret.parse::<Credential>().unwrap().signer());
    let contract = ISpendingKey::new(text(key, "/contract").unwrap().parse().unwrap(), signer);
    let claim = contract.claimGroup(group_id("service:chat").unwrap(), B256::repeat_byte(7));
    assert!(claim.send().await.unwrap().get_receipt().await.unwrap().status());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signer_chooses_neither_its_owners_price_nor_its_providers_nor_its_service() {
    let market = Market::open().await.unwrap();
    let owner = &market.tenant;
    let folder = market.network.dir();
    let key = owner.json(&["spending-key", "add", "ci", "--daily-limit", "2"]).await.unwrap();
    let signer = signers_computer(&market.network, "ci", &text(&key, "/secret_file").unwrap()).await;
    let [small, medium, large] =
        [1, 2, 3].map(|replicas| hello::manifest(folder, "hello", replicas).unwrap());
    let id = number(&signer.json(&["deploy", &small]).await.unwrap(), "/lease").unwrap().to_string();

    signer.json(&["update", &id, &medium]).await.unwrap();
    assert_refused(owner, &["extend", &id, "1h"], ErrorKind::Refused, "has risen from").await;
    let too_low = ["extend", &id, "1h", "--max-rate", "0.00001"];
    assert_refused(owner, &too_low, ErrorKind::Refused, "more than you pay").await;
    owner.json(&["extend", &id, "1h", "--max-rate", "1"]).await.unwrap();
    owner.json(&["extend", &id, "1h"]).await.unwrap();

    owner.json(&["spending-key", "set", "ci", "--daily-limit", "0.001"]).await.unwrap();
    assert_refused(owner, &["update", &id, &large], ErrorKind::Refused, "can have added that time").await;
    owner.json(&["update", &id, &large, "--max-rate", "1"]).await.unwrap();

    let all = eligible_providers(owner, &small).await;
    signer.json(&["close", &id]).await.unwrap();
    signer.json(&["mark", &id]).await.unwrap();
    assert_eq!(eligible_providers(&signer, &small).await, all - 1);
    assert_eq!(eligible_providers(owner, &small).await, all);
    let key = owner.json(&["spending-key", "set", "ci", "--new-signer"]).await.unwrap();
    let successor = signers_computer(&market.network, "next", &text(&key, "/secret_file").unwrap()).await;
    assert_eq!(eligible_providers(&successor, &small).await, all);

    let own = number(&owner.json(&["deploy", &small]).await.unwrap(), "/lease").unwrap().to_string();
    owner.json(&["close", &own]).await.unwrap();
    owner.json(&["mark", &own]).await.unwrap();
    assert_eq!(eligible_providers(&successor, &small).await, all - 1);

    let chat = owner.json(&["spending-key", "add", "chat", "--daily-limit", "2"]).await.unwrap();
    claim_chat(&market, &chat).await;
    claim_chat(&market, &key).await;
    owner.json(&["service", "down", "chat"]).await.unwrap();
    let ended = owner.json(&["service", "status", "chat", "--wallet", &chat["wallet"].to_string()]).await;
    assert_eq!(ended.unwrap()["state"], "ended");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_to_spending_keys_works_as_written() {
    let market = Market::open().await.unwrap();
    let mut guide = Guide::open("docs/guides/spending-keys.md").unwrap();
    guide.use_home(market.tenant.home());
    let manifest = iono_testkit::repo_root().unwrap().join("examples/hello.yaml");
    std::fs::copy(manifest, guide.folder().join("hello.yaml")).unwrap();
    guide.run_all().await.unwrap();
    assert_eq!(leases_left(&market.tenant).await.unwrap(), 0);
}

#[cfg(feature = "released")]
#[tokio::test(flavor = "multi_thread")]
async fn a_released_market_gets_spending_keys_by_deploying_again() {
    use iono_e2e::released::{self, SavedMarket, saved_market};
    use iono_testkit::{Anvil, Devnet};

    let archive = released::folder().unwrap().join("2fe5bb5").join(saved_market::FILE);
    let mut market = SavedMarket::restore(&archive).await.unwrap();
    let owner = market.user("tenant").unwrap();
    let add = ["spending-key", "add", "ci", "--daily-limit", "2", "--deposit", "3", "--token", "1"];
    assert_refused(&owner, &add, ErrorKind::Setup, "this market has no spending keys").await;

    let anvil = std::mem::replace(&mut market.anvil, Anvil::start().await.unwrap());
    let _chain = Devnet::deployed_on(anvil, &[]).await.unwrap();
    assert_eq!(owner.json(&add).await.unwrap()["free"], "3");
    assert_eq!(owner.json(&["spending-key", "revoke", "ci"]).await.unwrap()["withdrawn"], "3");
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_signer_rents_within_its_limit_until_it_is_revoked() {
        let market = Market::open().await.unwrap();
        let owner = &market.tenant;
        let folder = market.network.dir();
        let key = owner.json(&["spending-key", "add", "ci", "--daily-limit", "2"]).await.unwrap();
        let secret_file = text(&key, "/secret_file").unwrap();
        assert_eq!(std::fs::metadata(&secret_file).unwrap().permissions().mode() & 0o777, 0o600);
        let signer = signers_computer(&market.network, "ci", &secret_file).await;

        // The manifest allows 3 for its two hours, which is more than the limit.
        let manifest = hello::manifest(folder, "first", 1).unwrap();
        let deployed = signer.json(&["deploy", &manifest]).await.unwrap();
        assert_eq!(deployed["wallet"], key["wallet"]);
        let lease = number(&deployed, "/lease").unwrap();
        let id = lease.to_string();
        let (code, stdout, stderr) = ended(run(&signer, folder, "", "echo done")).await.unwrap();
        assert_eq!((code, stdout.as_str()), (0, "done\n"), "{stderr}");
        signer.json(&["extend", &id, "1h"]).await.unwrap();
        signer.json(&["update", &id, &hello::manifest(folder, "second", 2).unwrap()]).await.unwrap();
        assert!(http::answers(&text(&deployed, "/urls/0").unwrap(), "nonce second").await);

        assert_refused(owner, &["close", "hello"], ErrorKind::NotFound, "no lease is named").await;
        let other_computer = signers_computer(&market.network, "laptop", &secret_file).await;
        assert_eq!(other_computer.json(&["status", "hello"]).await.unwrap()["lease"], lease);
        for user in [owner, &other_computer] {
            assert_eq!(user.json(&["ps"]).await.unwrap()[0]["spending_key"], "ci");
            assert_eq!(user.json(&["wallets"]).await.unwrap()[0]["spending_key"], "ci");
            let costs = user.json(&["costs"]).await.unwrap();
            assert!(text(&costs, "/totals/0/fees").unwrap().starts_with("0.1"), "two match fees: {costs}");
        }

        assert_refused(
            &signer,
            &["extend", &id, "90d"],
            ErrorKind::Funds,
            "left of its daily limit of 2 DUSD",
        )
        .await;
        assert_refused(&signer, &["deploy", &manifest, "--duration", "90d"], ErrorKind::Funds, "daily limit")
            .await;
        assert_refused(&signer, &["withdraw", "all"], ErrorKind::Refused, "only the owner").await;
        assert_refused(
            &signer,
            &["spending-key", "set", "ci", "--daily-limit", "9"],
            ErrorKind::Refused,
            "only the owner",
        )
        .await;
        assert_refused(owner, &["withdraw", "all"], ErrorKind::NotFound, "spending key ci is in use").await;

        let anvil = &market.network.anvil;
        let contract = text(&key, "/contract").unwrap().parse().unwrap();
        // The owner's manifest of another lease goes nowhere, even if this lease has its hash.
        let own = owner.json(&["deploy", &hello::manifest(folder, "private", 1).unwrap()]).await.unwrap();
        let credential: Credential = std::fs::read_to_string(&secret_file).unwrap().parse().unwrap();
        let signers_key = ISpendingKey::new(contract, anvil.signing(credential.signer()));
        let call = signers_key
            .setManifestHash(U256::from(lease), text(&own, "/manifest_hash").unwrap().parse().unwrap());
        assert!(call.send().await.unwrap().get_receipt().await.unwrap().status());
        assert_refused(owner, &["send-manifest", &id], ErrorKind::Setup, "neither manifest nor salt").await;

        let spon = IERC20::new(market.network.book.spon, anvil.signing(&anvil.key(0)));
        let one_spon = U256::from(10).pow(U256::from(18));
        spon.transfer(contract, one_spon).send().await.unwrap().get_receipt().await.unwrap();
        assert_eq!(owner.json(&["spending-key", "show", "ci"]).await.unwrap()["compensation_spon"], "1");

        let revoked = owner.json(&["spending-key", "revoke", "ci"]).await.unwrap();
        assert_eq!(revoked["open"][0], lease);
        assert_eq!(revoked["collected_spon"], "1");
        assert_ne!(revoked["returned_ether"], "0");
        assert!(!Path::new(&secret_file).exists());
        assert_refused(&signer, &["deploy", &manifest], ErrorKind::Refused, "was revoked").await;
        assert_refused(&signer, &["logs", &id], ErrorKind::Refused, "has no right").await;

        owner.json(&["close", "--all"]).await.unwrap();
        market.until_state(lease, LeaseState::Closed).await.unwrap();
        let withdrawn = owner.json(&["withdraw", "all"]).await.unwrap();
        assert_eq!(withdrawn["further"][0]["wallet"], key["wallet"]);
        let left = dollars(owner).await.unwrap();
        assert!((98.0..100.0).contains(&left), "{left}");
        market.check_accounts().await.unwrap();
    }
}
