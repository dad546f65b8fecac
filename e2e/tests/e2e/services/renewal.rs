//! Leases, jobs and functions that their providers renew while no program of the tenant runs. The chain's clock is
//! moved ahead, so the periods are the shipped ones. Providers bid no more after that.

use std::process::Stdio;

use alloy::primitives::U256;
use alloy::providers::Provider as _;
use alloy::sol_types::SolCall as _;
use iono_bindings::{IEscrow, ILeaseBook, ISpendingKey, LeaseWords};
use iono_e2e::cli::{number, text};
use iono_e2e::functions::{FunctionNetwork, hello_wasm};
use iono_e2e::jobs::{self, ended, run};
use iono_e2e::light_node::{self, LightNode};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Iono, Market, Network, ProviderPlan, hello, http};
use iono_primitives::{CloseReason, LeaseState};
use iono_testkit::anvil::BASE_FEE;
use iono_testkit::eventually;
use iono_time::{DAY, HOUR, WEEK, unix_now};
use serde_json::Value;

async fn words(network: &Network, lease: u64) -> LeaseWords {
    let book = ILeaseBook::new(network.book.lease_book, network.anvil.provider());
    let words = book.leaseWords(U256::from(lease)).call().await.unwrap();
    LeaseWords::read([words.word0, words.word1])
}

/// Moves the chain's clock to so many seconds before the lease's end, and returns that end.
async fn advance_to_end(network: &Network, lease: u64, seconds_left: u64) -> u64 {
    let end = words(network, lease).await.end;
    let head = network.anvil.provider().get_block(alloy::eips::BlockId::latest()).await.unwrap().unwrap();
    network.anvil.advance(end - seconds_left - head.header.timestamp).await.unwrap();
    end
}

/// Waits until the lease ends later than at `end`, and returns the seconds that were added.
async fn until_renewed(network: &Network, lease: u64, end: u64) -> u64 {
    let added = || async { Some(words(network, lease).await.end - end).filter(|seconds| *seconds > 0) };
    eventually("a renewal", 2 * TEST_TIMEOUT, added).await.unwrap()
}

/// Lets a renewal become due, and returns the seconds that the provider then adds.
async fn pass_period(network: &Network, lease: u64, period_seconds: u64) -> u64 {
    let end = advance_to_end(network, lease, period_seconds / 3).await;
    until_renewed(network, lease, end).await
}

/// Adds the key `ci`, and returns the file with its secret.
async fn add_key(owner: &Iono) -> String {
    let added = owner.json(&["spending-key", "add", "ci", "--daily-limit", "30"]).await.unwrap();
    text(&added, "/secret_file").unwrap()
}

/// Waits until the tenant sees a time of maintenance, and returns it.
async fn until_notice(market: &Market, lease: u64) -> u64 {
    let shown = || async {
        let status = market.tenant.json(&["status", &lease.to_string()]).await.ok()?;
        status["notice"]["maintenance_at"].as_u64()
    };
    eventually("the provider's notice", TEST_TIMEOUT, shown).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_renews_the_lease_of_its_light_node() {
    let tunnel = iono_testkit::free_port().unwrap();
    let plan = ProviderPlan { extra: light_node::gateway_config(tunnel), ..ProviderPlan::new("fair") };
    let market = Market::open_on(Network::start().await.unwrap(), plan).await.unwrap();
    let (node, id) = LightNode::joined(&market.network, &market.provider, tunnel).await.unwrap();
    let manifest = hello::manifest(market.network.dir(), "light", 1).unwrap();
    let deployed = market.tenant.json(&["deploy", &manifest, "--light-nodes", "--renew"]).await;
    let lease =
        number(&deployed.unwrap_or_else(|error| panic!("{error}\n{}", node.logs())), "/lease").unwrap();
    let first = words(&market.network, lease).await;
    assert_eq!(first.fizz, id);
    let period = u64::from(first.duration);
    assert_eq!(pass_period(&market.network, lease, period).await, period);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_renews_within_its_budget_and_runs_with_a_spending_key() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let folder = tempfile::tempdir().unwrap();
    let (code, _, stderr) = ended(run(tenant, folder.path(), "--renew", "true")).await.unwrap();
    assert!(code == 125 && stderr.contains("needs --budget"), "{stderr}");

    let secret_file = add_key(tenant).await;
    let mut by_signer = run(tenant, folder.path(), "", "echo signed");
    by_signer.env("IONO_SPENDING_KEY_FILE", &secret_file);
    let (code, stdout, stderr) = ended(by_signer).await.unwrap();
    assert_eq!((code, stdout.as_str()), (0, "signed\n"), "{stderr}");

    // A day costs about 82 cents, so this budget ends within the third one.
    let options = "--renew --detach --max-rate 0.04 --budget 2.2";
    let (code, stdout, stderr) = ended(run(tenant, folder.path(), options, "sleep 1000")).await.unwrap();
    assert!(code == 0 && stderr.contains("renews without iono"), "{stderr}");
    let job = stdout.trim();
    let shown = tenant.json(&["jobs", "show", job]).await.unwrap();
    let lease = number(&shown, "/leases/0/lease").unwrap();
    let renews_until = number(&shown, "/renews_until").unwrap();

    assert_eq!(pass_period(&market.network, lease, DAY).await, DAY);
    assert!(pass_period(&market.network, lease, DAY).await < DAY);
    assert!(words(&market.network, lease).await.end.abs_diff(renews_until) < 60);
    let shown = tenant.json(&["jobs", "show", job]).await.unwrap();
    assert_eq!(shown["renews_until"], Value::Null, "{shown:#}");

    advance_to_end(&market.network, lease, 0).await;
    market.until_state(lease, LeaseState::Closed).await.unwrap();
    let cost_of = |job: &Value| text(job, "/cost").unwrap().parse::<f64>().unwrap();
    tenant.json(&["jobs", "cancel", job]).await.unwrap();
    let cost = cost_of(&tenant.json(&["jobs", "show", job]).await.unwrap());
    assert!((2.19..=2.2).contains(&cost), "{cost}");
    assert_eq!(jobs::leases_left(tenant).await.unwrap(), 0);
}

/// Leaves the wallet with the function's owner, as a deployment does that is killed while nodes join.
async fn borrow_wallet(net: &FunctionNetwork, wallet: u64) {
    let chain = net.network.anvil.signing(&net.key);
    let escrow = net.network.book.escrow;
    let key = IEscrow::new(escrow, &chain).ownerOf(U256::from(wallet)).call().await.unwrap();
    let transfer = IEscrow::transferWalletCall { wallet: U256::from(wallet), to: net.key.address() };
    let key = ISpendingKey::new(key, &chain);
    let sent = key.execute(escrow, transfer.abi_encode().into()).send().await.unwrap();
    assert!(sent.get_receipt().await.unwrap().status());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_nodes_of_a_function_renew_also_after_an_interrupted_deployment() {
    let net = FunctionNetwork::start(Network::start().await.unwrap(), 1).await.unwrap();
    let code = hello_wasm().unwrap();
    let folder = net.project("hello", "code: hello.wasm\nnodes: 1\n", &[("hello.wasm", &code)]).unwrap();
    let deploy = ["fn", "deploy", "--dir", folder.to_str().unwrap(), "--budget", "5"];

    let mut by_signer = net.owner.command(&deploy);
    by_signer.env("IONO_SPENDING_KEY_FILE", add_key(&net.owner).await).stderr(Stdio::piped());
    let (code, _, stderr) = ended(by_signer).await.unwrap();
    assert!(code != 0 && stderr.contains("only if the function's owner itself"), "{stderr}");

    // A lease that cannot renew is replaced.
    let first_lease = number(&net.run(&deploy).await.unwrap(), "/leases/0").unwrap();
    let deployed = net.run(&[&deploy[..], &["--renew"]].concat()).await.unwrap();
    let lease = number(&deployed, "/leases/0").unwrap();
    assert_ne!(lease, first_lease);
    assert_eq!(deployed["renewal"]["nodes"], 1, "{deployed:#}");
    let paid_until = number(&deployed, "/paid_until").unwrap();
    assert!(number(&deployed, "/renewal/funded_until").unwrap() >= paid_until + 30 * DAY);

    borrow_wallet(&net, number(&deployed, "/renewal/wallet").unwrap()).await;
    let shown = net.run(&["fn", "show", "hello"]).await.unwrap();
    assert!(text(&shown, "/warning").unwrap().contains("do not renew"), "{shown:#}");
    assert_eq!(shown["renewal"], Value::Null);

    // A further version joins with the same lease, and goes on renewing without the option.
    net.project("hello", "code: hello.wasm\nnodes: 1\ncallers: []\n", &[]).unwrap();
    let updated = net.run(&deploy).await.unwrap();
    assert_eq!((&updated["number"], &updated["leases"]), (&3.into(), &deployed["leases"]), "{updated:#}");
    assert_eq!((&updated["renewal"]["nodes"], &updated["warning"]), (&1.into(), &Value::Null));
    assert_eq!(net.run(&["fn", "call", "hello", "Ada"]).await.unwrap()["text"], "Hello, Ada!");

    assert_eq!(pass_period(&net.network, lease, WEEK).await, WEEK);
    let closed = net.run(&["fn", "close", "hello"]).await.unwrap();
    assert!(text(&closed, "/withdrawn").unwrap().parse::<f64>().unwrap() > 1.0, "{closed:#}");
    assert_eq!(words(&net.network, lease).await.lease_state(), Some(LeaseState::Closed));
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_lease_outlives_three_periods_without_its_tenant_and_ends_with_its_key() {
        let mut market = Market::open().await.unwrap();
        let secret_file = add_key(&market.tenant).await;
        let manifest = hello::manifest(market.network.dir(), "renewing", 1).unwrap();
        let mut deploy = market.tenant.command(&["deploy", &manifest, "--renew", "--json"]);
        deploy.env("IONO_SPENDING_KEY_FILE", &secret_file).stdout(Stdio::piped()).stderr(Stdio::piped());
        let (code, stdout, stderr) = ended(deploy).await.unwrap();
        assert_eq!(code, 0, "{stderr}");
        let deployed: Value = serde_json::from_str(&stdout).unwrap();
        let lease = number(&deployed, "/lease").unwrap();
        let period = u64::from(words(&market.network, lease).await.duration);
        assert!(period >= DAY, "{period}");

        // The provider bears a rise of the gas price only for long periods.
        let options =
            ["deploy", &manifest, "--renew", "--renew-for", "2h", "--duration", "30m", "--name", "short"];
        let short = number(&market.tenant.json(&options).await.unwrap(), "/lease").unwrap();
        market.network.anvil.set_base_fee(5 * BASE_FEE).await.unwrap();
        let short_end = advance_to_end(&market.network, short, 800).await;
        let is_told = || async {
            let events = market.tenant.output(&["events", "short"]).await.ok()?;
            String::from_utf8_lossy(&events.stdout).contains("choose a longer period").then_some(())
        };
        eventually("the reason for no renewal", TEST_TIMEOUT, is_told).await.unwrap();
        assert_eq!(words(&market.network, short).await.end, short_end);

        assert_eq!(pass_period(&market.network, lease, period).await, period, "gas is five times dearer");
        market.network.anvil.set_base_fee(BASE_FEE).await.unwrap();
        assert_eq!(pass_period(&market.network, lease, period).await, period);

        // The third renewal becomes due during a maintenance, whose notice survives the restart.
        let earliest = unix_now() + 2 * HOUR;
        market.provider.json(&["drain", "on", "--at", "2h"]).await.unwrap();
        let latest = unix_now() + 2 * HOUR;
        market.provider.daemon().unwrap().kill().await.unwrap();
        let end = advance_to_end(&market.network, lease, period / 3).await;
        market.provider.start().unwrap();
        assert!((earliest..=latest).contains(&until_notice(&market, lease).await));
        assert_eq!(words(&market.network, lease).await.end, end);
        market.provider.json(&["drain", "off"]).await.unwrap();
        assert_eq!(until_renewed(&market.network, lease, end).await, period);
        let metrics = format!("{}/metrics", market.provider.metrics);
        let is_counted =
            || iono_testkit::http::metric(&metrics, "iono_provider_renewals_total{result=\"renewed\"}");
        assert_eq!(eventually("the metric", TEST_TIMEOUT, is_counted).await.unwrap(), 1);
        assert!(http::answers(&text(&deployed, "/urls/0").unwrap(), "renewing").await);

        market.tenant.json(&["spending-key", "revoke", "ci"]).await.unwrap();
        let end = advance_to_end(&market.network, lease, period / 3).await;
        let status = market.tenant.json(&["status", &lease.to_string()]).await.unwrap();
        assert_eq!(status["renewal"]["state"], "key_ended");
        advance_to_end(&market.network, lease, 0).await;
        market.until_state(lease, LeaseState::Closed).await.unwrap();
        let closed = words(&market.network, lease).await;
        assert_eq!((closed.end, closed.close_reason()), (end, Some(CloseReason::Expired)));
        market.check_accounts().await.unwrap();
    }
}
