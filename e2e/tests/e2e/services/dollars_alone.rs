//! Spending keys and services of owners who have no ether: a plain key, and a Safe.

use std::path::Path;

use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use iono_bindings::IERC20;
use iono_e2e::cli::{number, text};
use iono_e2e::examples::HELLO_IMAGE;
use iono_e2e::outside::Outside;
use iono_e2e::services::{ServiceNetwork, TestService};
use iono_e2e::{Iono, Market, Network, ProviderPlan, hello, http, workload};
use iono_testkit::paymaster::{Bundler, Kind};
use iono_testkit::safe::Safe;
use serde_json::{Value, json};

/// In the smallest unit of the test dollar.
const DOLLAR: u128 = 1_000_000;
/// The tests' chain has dear gas, of which an order takes a few dollars.
const FORTUNE: u128 = 2_000 * DOLLAR;
const HELLO_SERVICE: [&str; 6] = ["--image", HELLO_IMAGE, "--port", "8080", "--daily-limit", "20"];

async fn network_with(kind: Kind) -> (Network, Bundler) {
    let mut network = Network::start().await.unwrap();
    let bundler = network.devnet.add_paymaster(kind).await.unwrap();
    (network, bundler)
}

fn amount(document: &Value, pointer: &str) -> f64 {
    text(document, pointer).unwrap().parse().unwrap()
}

fn address(document: &Value, pointer: &str) -> Address {
    text(document, pointer).unwrap().parse().unwrap()
}

async fn dollars_of(network: &Network, account: Address) -> f64 {
    let dollar = IERC20::new(network.devnet.dollar().await.unwrap(), network.anvil.provider());
    f64::from(dollar.balanceOf(account).call().await.unwrap()) / DOLLAR as f64
}

async fn assert_no_ether(network: &Network, accounts: &[Address]) {
    for account in accounts {
        assert_eq!(network.anvil.provider().get_balance(*account).await.unwrap(), U256::ZERO, "{account}");
    }
}

/// A computer that has the market's addresses, and no key.
async fn computer(network: &Network, name: &str) -> Iono {
    let iono = Iono::new(network.dir().join(name)).unwrap();
    let book = network.book_path.to_str().unwrap();
    iono.json(&["init", "--rpc", &network.anvil.url(), "--address-book", book]).await.unwrap();
    iono
}

/// Deploys with nothing but the secret of a spending key, and returns the lease.
async fn rent_with(network: &Network, name: &str, secret_file: &str) -> u64 {
    let signer = computer(network, name).await.with_variable("IONO_SPENDING_KEY_FILE", secret_file);
    let manifest = hello::manifest(network.dir(), name, 1).unwrap();
    let deployed = signer.json(&["deploy", &manifest, "--duration", "2h"]).await.unwrap();
    assert!(http::answers(&text(&deployed, "/urls/0").unwrap(), name).await);
    number(&deployed, "/lease").unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_without_ether_gives_its_signers_tokens_and_takes_back_the_rest() {
    let (network, _bundler) = network_with(Kind::Token).await;
    let market = Market::open_on(network, ProviderPlan::new("fair")).await.unwrap();
    let network = &market.network;
    let owner = network.tenant_without_ether("owner", FORTUNE).await.unwrap();

    let add = ["spending-key", "add", "ci", "--daily-limit", "5"];
    let (_, refusal) = owner.expect_failure(&[&add[..], &["--ether", "0.01"]].concat()).await.unwrap();
    assert!(refusal.contains("--gas-tokens gives DUSD in place of ether"), "{refusal}");
    let added = owner.json(&[&add[..], &["--gas-tokens", "1"]].concat()).await.unwrap();
    assert_eq!(added["signer_gas_tokens"], json!({ "amount": "1", "token": "DUSD" }));
    let shown = owner.output(&["spending-key", "show", "ci"]).await.unwrap();
    let warnings = String::from_utf8_lossy(&shown.stderr);
    assert!(
        warnings.contains("only 1 DUSD for gas; `iono spending-key deposit ci --gas-tokens"),
        "{warnings}"
    );
    let first_signer = address(&added, "/signer");
    assert_eq!(owner.watch_once().await.unwrap(), [format!("new ether:{first_signer:#x}")]);
    let filled = owner.json(&["spending-key", "deposit", "ci", "--gas-tokens", "99"]).await.unwrap();
    assert_eq!(filled["signer_gas_tokens"]["amount"], "100");
    assert_eq!(owner.watch_once().await.unwrap(), [format!("resolved ether:{first_signer:#x}")]);

    let renewed = owner.json(&["spending-key", "set", "ci", "--new-signer"]).await.unwrap();
    assert!(dollars_of(network, first_signer).await < 15.0, "the first signer has sent back its tokens");
    rent_with(network, "pipeline", &text(&renewed, "/secret_file").unwrap()).await;

    let revoked = owner.json(&["spending-key", "revoke", "ci", "--close"]).await.unwrap();
    let given = amount(&renewed, "/signer_gas_tokens/amount");
    let returned = amount(&revoked, "/returned_gas_tokens/amount");
    assert!(given * 0.8 < returned && returned < given, "{returned} of {given}");
    let owners_address = address(&added, "/owner");
    assert_no_ether(network, &[owners_address, first_signer, address(&renewed, "/signer")]).await;
}

/// A Safe with test dollars, and the computer of one of its owners.
struct SafeTenant {
    safe: Safe,
    computer: Iono,
    file: String,
}

impl SafeTenant {
    async fn new(network: &Network) -> Self {
        let owner = network.devnet.key_without_ether(0).await.unwrap();
        let safe = Safe::deploy(&network.devnet, &owner).await.unwrap();
        network.devnet.mint(safe.address(), FORTUNE).await.unwrap();
        let computer = computer(network, "treasurer").await;
        let file = computer.home().join("batch.json").display().to_string();
        Self { safe, computer, file }
    }

    /// Runs `iono spending-key` for the Safe.
    async fn write(&self, arguments: &[&str]) -> Value {
        let safe = self.safe.address().to_string();
        let unsigned = ["--unsigned-for", &safe, "--unsigned-file", &self.file];
        self.computer.json(&[&["spending-key"], arguments, &unsigned].concat()).await.unwrap()
    }

    async fn execute(&self, network: &Network) -> anyhow::Result<()> {
        let batch = std::fs::read_to_string(&self.file)?;
        self.safe.execute_batch(&network.devnet, &batch).await.map(drop)
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_safe_signs_once_and_its_signer_rents() {
    let (network, _bundler) = network_with(Kind::Token).await;
    let market = Market::open_on(network, ProviderPlan::new("fair")).await.unwrap();
    let network = &market.network;
    let tenant = SafeTenant::new(network).await;

    let add = ["add", "ci", "--daily-limit", "5"];
    let outdated = tenant.write(&add).await;
    market.tenant.json(&["deposit", "1"]).await.unwrap();
    assert!(tenant.execute(network).await.is_err(), "a stranger has the escrow account that it names");
    let added = tenant.write(&add).await;
    assert_eq!(added["steps"], json!(["create_spending_key", "approve", "deposit", "send_gas_token"]));
    assert_ne!(added["wallet"], outdated["wallet"]);
    tenant.execute(network).await.unwrap();
    let secret_file = text(&added, "/secret_file").unwrap();
    // The number that was foreseen could be a stranger's, so the secret is of no use before the chain has confirmed it.
    let early = computer(network, "early").await.with_variable("IONO_SPENDING_KEY_FILE", &secret_file);
    let (_, refusal) = early.expect_failure(&["ps"]).await.unwrap();
    assert!(refusal.contains("before the key existed"), "{refusal}");
    assert_eq!(tenant.write(&["show", "ci"]).await["secret_file"], added["secret_file"]);
    let lease = rent_with(network, "pipeline", &secret_file).await;
    assert_eq!(tenant.safe.nonce(&network.devnet).await.unwrap(), 1);
    let shown = tenant.write(&["show", "ci"]).await;
    assert_eq!(shown["leases"], json!([lease]));

    for steps in [json!(["set_signer"]), json!(["close", "withdraw"]), json!(["withdraw"])] {
        assert_eq!(tenant.write(&["revoke", "ci", "--close"]).await["steps"], steps);
        tenant.execute(network).await.unwrap();
    }
    assert_eq!(tenant.write(&["revoke", "ci"]).await["file"], Value::Null);
    assert!(!Path::new(&secret_file).exists());
    let spent = (FORTUNE / DOLLAR) as f64 - dollars_of(network, tenant.safe.address()).await;
    assert!(0.0 < spent && spent < 20.0, "{spent}");
    assert_no_ether(network, &[tenant.safe.address(), address(&shown, "/signer")]).await;

    // On a busy market, the deposit has a batch of its own.
    let added = tenant.write(&["add", "nightly", "--daily-limit", "5", "--deposit", "0"]).await;
    market.tenant.json(&["spending-key", "add", "other", "--daily-limit", "1"]).await.unwrap();
    tenant.execute(network).await.unwrap();
    let filled = tenant.write(&["deposit", "nightly", "20"]).await;
    assert_eq!(filled["secret_file"], added["secret_file"]);
    tenant.execute(network).await.unwrap();
    let secret = std::fs::read_to_string(text(&filled, "/secret_file").unwrap()).unwrap();
    let credential: iono_client::spending_keys::Credential = secret.parse().unwrap();
    assert_eq!(filled["wallet"], credential.wallet());
    // A thief's order would make a withdrawal fail, so none goes with the revocation of an idle key either.
    assert_eq!(tenant.write(&["revoke", "nightly"]).await["steps"], json!(["set_signer"]));
    tenant.execute(network).await.unwrap();

    // While the batch for a new signer waits, no other command loses that signer's secret.
    let renewed = tenant.write(&["set", "nightly", "--new-signer"]).await;
    let secret_file = text(&renewed, "/secret_file").unwrap();
    let secret = std::fs::read_to_string(&secret_file).unwrap();
    tenant.write(&["revoke", "nightly"]).await;
    tenant.write(&["set", "nightly", "--new-signer"]).await;
    assert_eq!(std::fs::read_to_string(&secret_file).unwrap(), secret);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_starts_moves_to_a_host_and_ends_without_ether() {
    let (mut network, bundler) = network_with(Kind::Token).await;
    hello::build(network.engine).await.unwrap();
    let mut outside = Outside::create().await.unwrap();
    let host_rpc = outside.publish_chain(&network).unwrap();
    let host_bundler = outside.publish_bundler(&bundler).unwrap();
    let matchmaker = network.matchmaker("matchmaker").await.unwrap();
    let mut providers = Vec::new();
    for name in ["provider-1", "provider-2", "provider-3"] {
        providers.push(outside.running_provider(&mut network, name).await.unwrap());
    }
    let tenant = network.tenant_without_ether("owner", FORTUNE).await.unwrap();
    let net = ServiceNetwork { providers, matchmaker, tenant, network };
    let owner = &net.tenant;

    let service = TestService::up(owner, "shop", &HELLO_SERVICE).await.unwrap();
    assert!(http::answers(&service.url, "hello").await);
    let local = service.up_again(&[]).await.unwrap();
    assert_eq!(local["funded"], Value::Null, "the same command pays once");
    assert_eq!((&local["state"], &local["also"]), (&json!("ready"), &json!([])), "{local:#}");
    assert!(amount(&local, "/funds/gas_tokens/amount") > 10.0, "{local:#}");
    assert_eq!(owner.watch_once().await.unwrap(), Vec::<String>::new());

    let hosted = ["service", "up", "shop", "--hosted", "--host-rpc", &host_rpc];
    let (_, refusal) = owner.expect_failure(&hosted).await.unwrap();
    assert!(refusal.contains("--host-bundler"), "{refusal}");
    // The second replica is ordered by the controller in the lease.
    let mut command = owner.command(&hosted);
    command.args(["--host-bundler", &host_bundler, "--replicas", "2", "--timeout", "600s", "--json"]);
    let hosted: Value = serde_json::from_str(&workload::output(command).await.unwrap()).unwrap();
    assert_eq!(hosted["serving"], 2, "{hosted:#}");
    assert!(http::answers(&text(&hosted, "/url").unwrap(), "hello").await);

    let ended = service.down().await.unwrap();
    assert_eq!(ended["warnings"], json!([]));
    assert!(amount(&ended, "/gas_tokens_returned/amount") > 10.0, "{ended:#}");
    assert_eq!(net.leases_left().await.unwrap(), 0);
    let account = address(&owner.json(&["wallet", "show"]).await.unwrap(), "/address");
    let signers = [address(&local, "/funds/signer"), address(&hosted, "/funds/signer")];
    assert_no_ether(&net.network, &[account, signers[0], signers[1]]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sponsored_controller_needs_nothing_and_its_signer_is_not_named_twice() {
    let (network, _bundler) = network_with(Kind::Sponsor).await;
    let net = ServiceNetwork::start(network, 1).await.unwrap();
    let owner = net.network.tenant_without_ether("owner", 100 * DOLLAR).await.unwrap();

    // This signer holds nothing and never sends, but its secret has been handed out.
    let unstarted = [&["service", "up", "shop", "--no-start"], &HELLO_SERVICE[..]].concat();
    let first = owner.json(&unstarted).await.unwrap();
    owner.json(&["service", "down", "shop"]).await.unwrap();

    let service = TestService::up(&owner, "shop", &HELLO_SERVICE).await.unwrap();
    let status = service.status().await.unwrap();
    assert_ne!(status["funds"]["signer"], first["funds"]["signer"]);
    assert_eq!((&status["state"], &status["also"]), (&json!("ready"), &json!([])), "{status:#}");
    assert_eq!(status["funds"]["is_gas_sponsored"], true);
    service.down().await.unwrap();
    assert_eq!(net.leases_left().await.unwrap(), 0);
}
