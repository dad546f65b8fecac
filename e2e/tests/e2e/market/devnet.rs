//! `iono devnet`, used from a folder outside the checkout.

use std::time::Duration;

use iono_e2e::Iono;
use iono_tasks::Backoff;
use iono_testkit::guide::Guide;
use iono_time::{DAY, HOUR, unix_now};
use serde_json::Value;

const PAGE: &str = "docs/guides/devnet.md";
const LOOKS: Backoff = Backoff::constant(Duration::from_secs(1)).attempts(120);

/// A web server with a persistent volume. Its price also covers a provider's gas at 5 gwei.
const MANIFEST: &str = r#"version: "1.0"
services:
  web:
    image: ionosphere/devnet:local
    expose: [{port: 8080, as: 80, to: [{global: true}]}]
    params: {storage: {data: {mount: /data}}}
profiles:
  duration: 2h
  compute:
    web:
      resources:
        cpu: {units: 0.25}
        memory: {size: 64Mi}
        storage: [{size: 64Mi}, {name: data, size: 64Mi, attributes: {persistent: true}}]
  placement: {anywhere: {pricing: {web: {amount: 2}}}}
deployment: {web: {anywhere: {profile: web, count: 1}}}
"#;
/// The configuration of a user who works on another network.
const OWN_CONFIGURATION: &str = "rpc = [\"http://127.0.0.1:1\"]\n";
/// Stands first on the PATH, and starts the real Anvil only when the file `held` beside it is removed.
const HELD_ANVIL: &str = r#"#!/bin/sh
held=${0%/*}/held
touch "$held"
while [ -e "$held" ]; do sleep 0.1; done
PATH=${PATH#*:}
exec anvil "$@"
"#;

/// A user's shell, with a home of its own. Its devnet is deleted when it is dropped.
fn new_shell() -> Guide {
    let mut guide = Guide::open(PAGE).unwrap();
    guide.env("ETH_RPC_URL", guide.chain_url());
    guide
}

async fn json(shell: &mut Guide, command: &str) -> Value {
    let printed = shell.check(&format!("{command} --json --quiet")).await.unwrap();
    serde_json::from_str(&printed).unwrap_or_else(|_| panic!("`{command}` has printed no JSON:\n{printed}"))
}

/// Waits until the URL answers, and checks that lease 1 has its file.
async fn assert_lease_serves_with_its_data(shell: &mut Guide, url: &str) {
    let fetch =
        format!("curl --silent --show-error --fail --retry 120 --retry-delay 1 --retry-all-errors {url}");
    assert!(shell.check(&fetch).await.unwrap().contains("hello from"));
    assert_eq!(shell.check("iono --devnet shell 1 -- cat /data/note").await.unwrap().trim(), "kept");
}

/// The lines of `docker ps` for the containers of a devnet.
async fn containers(shell: &mut Guide, devnet: &Value, options: &str) -> Vec<String> {
    let list = format!(r#"docker ps {options} --format '{{{{.Label "network.ionosphere.owner"}}}}'"#);
    let owners = shell.check(&list).await.unwrap();
    let prefix = format!("{}.", devnet["chain_id"]);
    owners.lines().filter(|owner| owner.starts_with(&prefix)).map(str::to_owned).collect()
}

async fn number(shell: &mut Guide, command: &str) -> u64 {
    shell.check(command).await.unwrap().trim().parse().unwrap()
}

/// Deploys [`MANIFEST`] as lease 1, writes a file to its volume, and returns its URL.
async fn rent_and_write(shell: &mut Guide) -> String {
    std::fs::write(shell.folder().join("web.yaml"), MANIFEST).unwrap();
    let deployed = json(shell, "iono deploy web.yaml").await;
    let url = deployed["urls"][0].as_str().unwrap();
    shell.check("iono shell 1 -- sh -c 'echo kept > /data/note'").await.unwrap();
    assert_lease_serves_with_its_data(shell, url).await;
    url.to_owned()
}

/// Providers add the tip of the latest blocks to their bids, so one in the devnet's setup would raise its first prices.
async fn assert_no_tip_is_above_one_wei(shell: &mut Guide) {
    let highest_tip = "cast rpc eth_feeHistory 0x400 latest '[100]' | jq -r '[.reward[][]] | max'";
    assert_eq!(shell.check(highest_tip).await.unwrap().trim(), "0x1");
}

/// Checks that the chain and the status have a base fee of 5 gwei, and a clock that is an hour ahead.
async fn assert_gas_and_clock_are_changed(shell: &mut Guide) {
    let status = json(shell, "iono devnet status").await;
    assert_eq!(status["base_fee_gwei"], "5");
    assert_eq!(status["clock_offset_seconds"], HOUR);
    assert_eq!(number(shell, "cast base-fee").await, 5_000_000_000);
    assert!(number(shell, "cast block --field timestamp").await > unix_now() + HOUR / 2);
}

/// Eight days on, the provider has ended a lease of two hours, and takes a new one.
async fn assert_days_pass(shell: &mut Guide, devnet: &Value) {
    let earliest_time = unix_now() + 8 * DAY;
    assert!(json(shell, "iono devnet advance 8d").await["time"].as_u64().unwrap() >= earliest_time);
    assert!(number(shell, "cast block --field timestamp").await >= earliest_time);
    let mut looks = LOOKS.start();
    while !containers(shell, devnet, "").await.is_empty() {
        assert!(looks.wait().await, "the lease runs on after its end");
    }
    let job =
        shell.check("iono run ionosphere/devnet:local -- awk 'BEGIN { print \"answer\", 6 * 7 }'").await;
    assert!(job.unwrap().contains("answer 42"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_guide_of_the_devnet_works_as_written() {
    new_shell().run_all().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_start_goes_on_and_says_so() {
    let mut shell = new_shell();
    shell.check("iono devnet; iono devnet stop").await.unwrap();
    std::fs::write(shell.folder().join("anvil"), HELD_ANVIL).unwrap();

    let interrupt = r#"
        chmod +x anvil
        PATH=$PWD:$PATH iono devnet & start=$!
        until [ -e held ]; do sleep 0.1; done
        kill $start
        wait $start || echo "exit code $?"
    "#;
    let printed = shell.check(interrupt).await.unwrap();
    assert!(printed.contains("the devnet goes on in the background"), "{printed}");
    assert!(printed.contains("exit code 130"), "{printed}");

    let status = shell.check(r#"iono devnet status || echo "exit code $?""#).await.unwrap();
    assert!(status.contains("The devnet is starting."), "{status}");
    assert!(status.contains("exit code 1"), "{status}");

    shell.check("rm held; iono devnet").await.unwrap();
    assert_eq!(json(&mut shell, "iono devnet status").await["starting"], false);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fresh_devnet_keeps_only_the_port_and_the_users_own_files() {
    let mut shell = new_shell();
    let former = json(&mut shell, "iono devnet").await;
    rent_and_write(&mut shell).await;
    shell.check("iono devnet gas 5; iono devnet advance 1h").await.unwrap();
    let own_key = json(&mut shell, "iono wallet new").await;

    shell.check("! iono devnet --fresh --port 9545").await.unwrap();
    assert_eq!(json(&mut shell, "iono devnet status").await["account"], former["account"]);

    let fresh = json(&mut shell, "env -u IONO_DEVNET_PORT iono devnet --fresh").await;

    assert_eq!(fresh["rpc"], former["rpc"]);
    assert_ne!(fresh["account"], former["account"]);
    assert_eq!(fresh["base_fee_gwei"], "0.01");
    assert_eq!(fresh["clock_offset_seconds"], 0);
    assert_eq!(containers(&mut shell, &former, "--all").await, Vec::<String>::new());
    assert_eq!(json(&mut shell, "iono wallet show").await["address"], own_key["address"]);
}

/// Checks that the tenant can send, and has no ether.
async fn assert_tenant_sends_without_ether(shell: &mut Guide, devnet: &Value) {
    shell.check("iono deposit 1").await.unwrap();
    assert_eq!(number(shell, &format!("cast balance {}", devnet["account"])).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn with_a_paymaster_the_tenant_has_no_ether_and_the_bundler_is_kept_running() {
    let mut shell = new_shell();
    shell.check("iono devnet").await.unwrap();
    let devnet = json(&mut shell, "iono devnet --with paymaster").await;
    rent_and_write(&mut shell).await;
    assert_tenant_sends_without_ether(&mut shell, &devnet).await;
    assert_no_tip_is_above_one_wei(&mut shell).await;

    let kill = r#"kill -KILL "$(jq .daemons.bundler.process.pid "$IONO_HOME/devnet/status.json")""#;
    shell.check(kill).await.unwrap();
    shell.check("until iono devnet status | grep -E '^bundler +1 +ready'; do sleep 1; done").await.unwrap();
    shell.check("iono devnet advance 8d").await.unwrap();
    assert_tenant_sends_without_ether(&mut shell, &devnet).await;

    shell.check("iono devnet stop; iono devnet").await.unwrap();
    assert_tenant_sends_without_ether(&mut shell, &devnet).await;
    assert!(shell.check("iono devnet logs bundler -n 1000").await.unwrap().contains("eth_sendUserOperation"));
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn two_devnets_rent_side_by_side_and_a_lease_outlasts_a_stop_and_a_kill() {
        let mut shell = new_shell();
        let mut neighbour = new_shell();

        // Of two commands at once in one home, one starts the devnet and the other finds it running.
        let start_twice = shell.check("iono devnet & other=$!; iono devnet; wait $other");
        let (started, neighbours_devnet) = tokio::join!(start_twice, json(&mut neighbour, "iono devnet"));
        started.unwrap();
        let devnet = json(&mut shell, "iono devnet status").await;
        assert_eq!(devnet["rpc"], shell.chain_url());
        assert_no_tip_is_above_one_wei(&mut shell).await;
        let (url, neighbours_url) = tokio::join!(rent_and_write(&mut shell), rent_and_write(&mut neighbour));

        shell.check("iono devnet gas 5; iono devnet advance 1h").await.unwrap();
        assert_gas_and_clock_are_changed(&mut shell).await;
        assert_eq!(number(&mut neighbour, "cast base-fee").await, 10_000_000);
        assert!(number(&mut neighbour, "cast gas-price").await <= 10_000_000);

        // From here on the user has a key and a configuration, which the devnet must leave alone.
        let own_key = json(&mut shell, "iono wallet new").await;
        assert_eq!(json(&mut shell, "iono wallet show").await["address"], own_key["address"]);
        assert!(shell.check("iono --devnet wallet show").await.unwrap().contains("never send real money"));
        let config_file = shell.home().join("config.toml");
        std::fs::write(&config_file, OWN_CONFIGURATION).unwrap();

        shell.check("iono devnet stop").await.unwrap();
        assert_eq!(containers(&mut shell, &devnet, "").await, Vec::<String>::new());
        assert!(shell.check("iono --devnet ps || true").await.unwrap().contains("the devnet is not running"));
        let by_its_address =
            format!("iono ps --rpc {} --address-book {} || true", devnet["rpc"], devnet["address_book"]);
        assert!(shell.check(&by_its_address).await.unwrap().contains("the devnet is not running"));
        assert!(shell.check("iono devnet").await.unwrap().contains("iono --devnet deploy hello.yaml"));
        assert_lease_serves_with_its_data(&mut shell, &url).await;
        assert_gas_and_clock_are_changed(&mut shell).await;

        // The supervisor leaves Anvil and the daemons behind, and the last blocks are not saved.
        shell.check(r#"kill -KILL "$(jq .supervisor.pid "$IONO_HOME/devnet/status.json")""#).await.unwrap();
        shell.check("while iono devnet status >/dev/null; do sleep 1; done; iono devnet").await.unwrap();
        assert_lease_serves_with_its_data(&mut shell, &url).await;
        assert_eq!(
            json(&mut shell, "iono --devnet deploy web.yaml").await["urls"].as_array().unwrap().len(),
            1
        );

        shell.check("iono devnet stop --delete").await.unwrap();
        assert_eq!(containers(&mut shell, &devnet, "--all").await, Vec::<String>::new());
        assert_eq!(std::fs::read_to_string(&config_file).unwrap(), OWN_CONFIGURATION);
        assert_eq!(json(&mut shell, "iono wallet show").await["address"], own_key["address"]);

        assert_lease_serves_with_its_data(&mut neighbour, &neighbours_url).await;
        assert_days_pass(&mut neighbour, &neighbours_devnet).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn all_missing_programs_are_named_at_once() {
        // A hard link needs the same file system, and a symbolic one would lead to the folder with the other programs.
        let built = iono_testkit::binary("iono").unwrap();
        let folder = tempfile::tempdir_in(built.parent().unwrap()).unwrap();
        let alone = folder.path().join("iono");
        std::fs::hard_link(&built, &alone).unwrap();
        let iono = Iono::new(folder.path().join("home")).unwrap().with_binary(alone);

        let mut start = iono.command(&["devnet", "--with", "storage,paymaster"]);
        let output = start.env("PATH", folder.path()).output().await.unwrap();

        let refusal = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(3), "{refusal}");
        for program in ["provider", "matchmaker", "storage-node", "indexer", "anvil", "docker", "node"] {
            assert!(refusal.contains(&format!("  `{program}`: ")), "{refusal}");
        }
        assert!(!iono.home().join("devnet").exists());
    }
}
