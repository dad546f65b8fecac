//! The totals in dollars against the balances on the chain, for a key with ether that uses every product.

use std::assert_matches;

use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use iono_client::ETHER_DECIMALS;
use iono_e2e::cli::{number, text};
use iono_e2e::functions::hello_wasm;
use iono_e2e::jobs::{ended, run};
use iono_e2e::services::TestService;
use iono_e2e::storage::StorageNetwork;
use iono_e2e::{Iono, Network, ProviderPlan, hello};
use iono_primitives::money::{format_decimal, parse_decimal};
use iono_time::DAY;
use serde_json::{Value, json};

/// The test's market has no feed, so ether counts at the assumed price.
const DOLLARS_PER_ETHER: f64 = 2_000.0;
const CENT: f64 = 0.01;

fn figure(document: &Value, pointer: &str) -> f64 {
    text(document, pointer).unwrap().parse().unwrap()
}

fn dollars_for(wei: U256) -> f64 {
    format_decimal(wei, ETHER_DECIMALS).parse::<f64>().unwrap() * DOLLARS_PER_ETHER
}

fn row<'a>(costs: &'a Value, kind: &str) -> &'a Value {
    let mut rows = costs["rows"].as_array().unwrap().iter();
    rows.find(|row| row["kind"] == kind).unwrap_or_else(|| panic!("no {kind} in {costs:#}"))
}

struct Tenant<'a> {
    iono: &'a Iono,
    network: &'a Network,
    account: Address,
}

impl Tenant<'_> {
    async fn wei(&self) -> U256 {
        self.network.anvil.provider().get_balance(self.account).await.unwrap()
    }

    /// The dollars that it has paid, and that its leases lock for time to come.
    async fn committed_dollars(&self) -> f64 {
        let costs = self.iono.json(&["costs", "--all"]).await.unwrap();
        let wallets = self.iono.json(&["wallets"]).await.unwrap();
        let balances =
            wallets.as_array().unwrap().iter().flat_map(|wallet| wallet["balances"].as_array().unwrap());
        let locked: f64 = balances.map(|balance| figure(balance, "/locked")).sum();
        figure(&costs, "/dollars/total") - figure(&costs, "/totals/0/unsettled") + locked
    }

    /// Runs a command, which has to announce one total, and to stay below it.
    async fn keeps_its_word(&self, arguments: &[&str]) {
        let before = self.committed_dollars().await;
        let output = self.iono.command(arguments).output().await.unwrap();
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{stderr}");
        let totals = stderr.lines().filter_map(|line| line.strip_prefix("costs at most $")?.split_once(' '));
        let totals: Vec<f64> = totals.map(|(total, _)| total.parse().unwrap()).collect();
        let spent = self.committed_dollars().await - before;
        assert_matches!(totals[..], [announced] if 0.0 < spent && spent <= announced,
            "${spent}:\n{stderr}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_day_of_all_products_costs_what_is_shown() {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 10 * DAY).await.unwrap();
    hello::build(storage.network.engine).await.unwrap();
    let _matchmaker = storage.network.matchmaker("matchmaker").await.unwrap();
    let mut providers = Vec::new();
    for name in ["first", "second"] {
        let plan = ProviderPlan {
            memory: "6Gi".to_owned(),
            extra: "[functions]".to_owned(),
            ..ProviderPlan::new(name)
        };
        providers.push(storage.network.running_provider(plan).await.unwrap());
    }
    let StorageNetwork { owner: iono, network, .. } = &storage;
    let folder = network.dir();
    iono.json(&["faucet", "--amount", "900"]).await.unwrap();
    let account = text(&iono.json(&["wallet", "show"]).await.unwrap(), "/address").unwrap().parse().unwrap();
    let tenant = Tenant { iono, network, account };
    let gas_in = |costs: &Value| parse_decimal(&text(costs, "/gas").unwrap(), ETHER_DECIMALS).unwrap();
    let first_wei = tenant.wei().await + gas_in(&iono.json(&["costs", "--all"]).await.unwrap());

    storage.create_vault().await.unwrap();
    let manifest = hello::manifest(folder, "nonce", 1).unwrap();
    storage.storage(&["put", &manifest, "files/"]).await.unwrap();
    let wei_before = tenant.wei().await;
    let web = iono.json(&["deploy", &manifest, "--name", "web", "--duration", "2d"]).await.unwrap();
    let order_gas = dollars_for(wei_before - tenant.wei().await);
    assert!((figure(&web, "/whole_price/gas_dollars") - order_gas).abs() < 1e-5, "{order_gas}: {web:#}");
    let status = iono.json(&["status", "web"]).await.unwrap();
    assert_eq!(status["whole_price"]["amount"], status["cost"], "{status:#}");
    let (code, _, stderr) = ended(run(iono, folder, "--name train", "true")).await.unwrap();
    assert_eq!(code, 0, "{stderr}");
    TestService::up(iono, "shop", &[&manifest, "--daily-limit", "50"]).await.unwrap().down().await.unwrap();

    std::fs::write(folder.join("hello.wasm"), hello_wasm().unwrap()).unwrap();
    let settings = "name: hello\nformat: auto\ncode: hello.wasm\nmemory: 16\nnodes: 2\n";
    std::fs::write(folder.join("function.yaml"), settings).unwrap();
    let hosts = format!("{},{}", providers[0].id, providers[1].id);
    let project = folder.to_str().unwrap();
    tenant.keeps_its_word(&["fn", "deploy", "--dir", project, "--budget", "20", "--providers", &hosts]).await;
    iono.json(&["fn", "call", "hello", "Ada"]).await.unwrap();
    tenant.keeps_its_word(&["fn", "repair", "hello", "--for", "14d"]).await;

    network.anvil.advance(DAY).await.unwrap();
    let closed = iono.json(&["close", &number(&web, "/lease").unwrap().to_string()]).await.unwrap();

    // This compares the tokens with their balances, to the unit.
    let costs = iono_e2e::costs::balanced(iono, "1000", &["hello"]).await.unwrap();
    let wei_gone = first_wei - tenant.wei().await;
    assert_eq!(costs["gaps"], json!([]));
    assert_eq!(gas_in(&costs), wei_gone, "{costs:#}");
    assert_ne!(costs["signers_gas"], "0");
    let gone = figure(&costs, "/totals/0/total") + dollars_for(wei_gone);
    assert!((figure(&costs, "/dollars/total") - gone).abs() < CENT, "{gone}: {costs:#}");

    // `service` has only the values that 0.4.0 has.
    let rows = costs["rows"].as_array().unwrap().iter();
    let of_shop: Vec<&Value> =
        rows.filter(|row| row["kind"] == "service").map(|row| &row["service"]).collect();
    assert_eq!(of_shop, [&json!("lease"), &json!("account")]);
    let by_kind = iono.json(&["costs", "--all", "--by", "kind,name"]).await.unwrap();
    let rows = by_kind["rows"].as_array().unwrap();
    let names: Vec<&str> = rows.iter().filter_map(|row| row["name"].as_str()).collect();
    assert_eq!(names, ["web", "train", "default", "hello", "shop"]);
    let job = iono.json(&["jobs", "show", "train"]).await.unwrap();
    for (bill, kind) in [(&closed, "lease"), (&job, "job")] {
        let difference =
            figure(bill, "/whole_price/total_dollars") - figure(row(&costs, kind), "/total_dollars");
        assert!(difference.abs() < 1e-4, "{bill:#}\n{costs:#}");
    }
}
