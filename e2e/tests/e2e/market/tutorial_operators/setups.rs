//! `provider setup`, `matchmaker setup` and `slark setup` when they are interrupted, repeated, run at once, and given
//! wrong input.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};

use alloy::primitives::{Address, U256};
use alloy::providers::Provider as _;
use alloy::providers::ext::AnvilApi as _;
use alloy::sol_types::SolCall as _;
use iono_bindings::IProviderRegistry;
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Iono, Network};
use iono_identity::keystore;
use iono_testkit::contract_wallet::ContractWallet;
use iono_testkit::{Devnet, binary, eventually};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;

/// More runs than any setup has steps.
const MAX_RUNS: usize = 20;
/// Each daemon with the options that make it register, and the number of transactions that its owner then sends.
const SETUPS: [(&str, &[&str], u64); 3] = [
    // Gas money, registration and stake.
    ("provider", &["--set", "reserve.storage=1Gi", "--set", "reserve.cpu=0.05"], 3),
    // Gas money, registration, endpoint, stake and seat.
    ("matchmaker", &["--stake", "1000"], 5),
    // Gas money, registration, endpoint, secrets, approval, purchase, two licenses and seat.
    ("slark", &["--licenses", "2"], 9),
];
const PROVIDER_OPTIONS: &[&str] = SETUPS[0].1;

/// A chain that mines each transaction at once, and an owner with ether.
struct Market {
    network: Network,
    owner: Iono,
}

impl Market {
    async fn start() -> Self {
        let network = Network::from_devnet(Devnet::start().await.unwrap()).unwrap();
        let owner = network.user("owner", None).await.unwrap();
        Self { network, owner }
    }

    /// The owner also has enough tokens for all setups, and licenses are for sale.
    async fn with_rich_owner() -> Self {
        let market = Self::start().await;
        market.network.sell_licenses(10).await.unwrap();
        for token in ["SPON", "DUSD"] {
            market.owner.json(&["faucet", "--amount", "5000", "--token", token]).await.unwrap();
        }
        market
    }

    fn owner_key(&self) -> PathBuf {
        self.owner.home().join("keystore/main.json")
    }

    fn owner_account(&self) -> Address {
        keystore::address(&self.owner_key()).unwrap().unwrap()
    }

    fn folder(&self, daemon: &str) -> PathBuf {
        self.network.dir().join(daemon)
    }

    fn config(&self, daemon: &str) -> PathBuf {
        self.folder(daemon).join(format!("{daemon}.toml"))
    }

    fn setup_without_owner(&self, daemon: &str, options: &[&str]) -> Command {
        let mut command = Command::new(binary(daemon).unwrap());
        command.args(["setup", "--json", "--rpc", &self.network.rpc]).args(options);
        command.arg("--address-book").arg(self.network.anvil.key(0).address().to_string());
        command.arg("--config").arg(self.config(daemon));
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        command
    }

    fn setup(&self, daemon: &str, options: &[&str]) -> Command {
        let mut command = self.setup_without_owner(daemon, options);
        command.arg("--owner-key").arg(self.owner_key());
        command.arg("--owner-passphrase-file").arg(self.owner.home().join("passphrase"));
        command
    }

    /// The number of the owner's transactions, with those that are pending.
    async fn sent(&self) -> u64 {
        let chain = self.network.anvil.provider();
        chain.get_transaction_count(self.owner_account()).pending().await.unwrap()
    }
}

/// How a run has ended.
struct Run {
    report: Value,
    messages: String,
}

impl Run {
    async fn of(mut command: Command) -> Self {
        Self::from(&command.output().await.unwrap())
    }

    fn from(output: &Output) -> Self {
        let messages = String::from_utf8_lossy(&output.stderr).into_owned();
        let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        assert_eq!(output.status.success(), report["ready"] == true, "{report} {messages}");
        Self { report, messages }
    }

    #[track_caller]
    fn assert_ready(&self) {
        assert_eq!(self.report["ready"], true, "{} {}", self.report, self.messages);
    }
}

/// The files in a folder, without the daemon's data.
fn files_in(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.is_file()).map(|path| (path.clone(), std::fs::read(path).unwrap())).collect()
}

/// Runs a setup again and again, and kills each run after its first step. Returns the steps.
async fn steps_when_killed(market: &Market, daemon: &str, options: &[&str]) -> Vec<String> {
    let mut steps = Vec::new();
    for _ in 0..MAX_RUNS {
        let mut command = market.setup(daemon, options);
        let output = command.env("IONO_FAILPOINT", "setup.after_step").output().await.unwrap();
        let run = Run::from(&output);
        if output.status.signal().is_none() {
            run.assert_ready();
            return steps;
        }
        steps.push(run.messages.lines().last().unwrap().to_owned());
    }
    panic!("{daemon} does not finish: {steps:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_setup_that_is_killed_after_each_step_does_each_once() {
    let market = Market::with_rich_owner().await;
    let owners_secrets = [market.owner_key(), market.owner.home().join("passphrase")];
    let owners_secrets = owners_secrets.map(|file| std::fs::read(file).unwrap());
    for (daemon, options, transactions) in SETUPS {
        let sent_before = market.sent().await;
        let steps = steps_when_killed(&market, daemon, options).await;
        assert_eq!(steps.iter().collect::<BTreeSet<_>>().len(), steps.len(), "{steps:#?}");
        assert_eq!(market.sent().await - sent_before, transactions, "{steps:#?}");

        let files = files_in(&market.folder(daemon));
        assert!(files.values().all(|content| !owners_secrets.contains(content)), "{:?}", files.keys());
        // Once all is done, a run needs neither the owner nor the market's name, and changes nothing.
        let mut bare = Command::new(binary(daemon).unwrap());
        bare.args(["setup", "--json", "--config"]).arg(market.config(daemon));
        for command in [market.setup(daemon, options), bare] {
            let run = Run::of(command).await;
            run.assert_ready();
            assert_eq!(run.messages, "");
        }
        assert_eq!(market.sent().await - sent_before, transactions);
        assert_eq!(files_in(&market.folder(daemon)), files);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_contract_owns_each_daemon_without_a_key_on_the_machine() {
    let market = Market::with_rich_owner().await;
    let safe = ContractWallet::new(&market.network.anvil).await.unwrap();
    let address = safe.address.to_string();
    for token in ["SPON", "DUSD"] {
        market.owner.json(&["send", "5000", "--to", &address, "--token", token]).await.unwrap();
    }
    let file = market.network.dir().join("unsigned.json");
    let elsewhere = ["--unsigned-for", &address, "--unsigned-file", file.to_str().unwrap()];
    for (daemon, options, _) in SETUPS {
        let mut batches = Vec::new();
        loop {
            let run = Run::of(market.setup_without_owner(daemon, &[options, &elsewhere].concat())).await;
            if !file.exists() {
                run.assert_ready();
                break;
            }
            assert_eq!(run.report["ready"], false, "{}", run.messages);
            let batch = safe.execute(&file).await.unwrap();
            assert!(!batches.contains(&batch), "{daemon} asks again for {batch}, after {batches:?}");
            batches.push(batch);
        }
    }

    let mut stake = Command::new(binary("provider").unwrap());
    stake.arg("--config").arg(market.config("provider")).args(["stake", "100"]).args(elsewhere);
    assert!(stake.output().await.unwrap().status.success());
    assert_eq!(safe.execute(&file).await.unwrap(), "approve, stake");
    for (command, batch) in [
        (["provider", "payout", "1", &address], "set_payout"),
        (["provider", "sweep", "1", "--token=DUSD"], "sweep"),
        (["stake", "undelegate", "1", "all"], "unstake"),
    ] {
        market.owner.json(&[command, elsewhere].concat()).await.unwrap();
        assert_eq!(safe.execute(&file).await.unwrap(), batch);
    }
    let (_, message) =
        market.owner.expect_failure(&["close", "1", "--unsigned-for", &address]).await.unwrap();
    assert!(message.contains("does not take --unsigned-for"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_setup_that_is_killed_with_a_pending_transaction_does_not_repeat_it() {
    let market = Market::with_rich_owner().await;
    let anvil = &market.network.anvil;
    anvil.provider().anvil_set_auto_mine(false).await.unwrap();
    let sent_before = market.sent().await;
    for number in 1..=3 {
        // Each run starts while the transaction of the last one is pending.
        let mut run = market.setup("provider", PROVIDER_OPTIONS).spawn().unwrap();
        if number > 1 {
            let mut line = String::new();
            let mut messages = BufReader::new(run.stderr.take().unwrap());
            messages.read_line(&mut line).await.unwrap();
            assert!(line.starts_with("waiting for a transaction"), "{line}");
            anvil.mine(1).await.unwrap();
        }
        let is_sent = || async { (market.sent().await == sent_before + number).then_some(()) };
        eventually("the next transaction", TEST_TIMEOUT, is_sent).await.unwrap();
        run.kill().await.unwrap();
    }
    anvil.mine(1).await.unwrap();
    let run = Run::of(market.setup("provider", PROVIDER_OPTIONS)).await;
    run.assert_ready();
    assert_eq!(run.report["stake"], "75 SPON");
    assert_eq!(market.sent().await, sent_before + 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn two_setups_at_once_do_each_step_once() {
    let market = Market::with_rich_owner().await;
    for (daemon, options, transactions) in SETUPS {
        let sent_before = market.sent().await;
        let (first, second) =
            tokio::join!(Run::of(market.setup(daemon, options)), Run::of(market.setup(daemon, options)));
        first.assert_ready();
        assert_eq!(first.report, second.report, "{}", second.messages);
        assert_eq!(market.sent().await - sent_before, transactions, "{daemon}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_setup_says_what_to_fund_and_sends_nothing_before() {
    let market = Market::start().await;
    let sent_before = market.sent().await;
    let keeper = Run::of(market.setup_without_owner("matchmaker", &[])).await;
    assert_eq!(keeper.report["fund"][0]["account"], keeper.report["hot_key"], "{}", keeper.messages);
    assert_eq!(keeper.report["fund"][0]["amount"], "0.02");

    market.owner.json(&["faucet", "--amount", "20", "--token", "SPON"]).await.unwrap();
    let short = Run::of(market.setup("provider", PROVIDER_OPTIONS)).await;
    let missing = serde_json::json!({
        "account": market.owner_account(), "amount": "55", "token": "SPON", "purpose": "the stake"
    });
    assert_eq!(short.report["fund"], Value::Array(vec![missing]), "{}", short.messages);
    assert_eq!(market.sent().await, sent_before);

    // The least stake is enough.
    market.owner.json(&["faucet", "--amount", "30", "--token", "SPON"]).await.unwrap();
    let without_margin = Run::of(market.setup("provider", PROVIDER_OPTIONS)).await;
    without_margin.assert_ready();
    assert!(without_margin.messages.contains("`provider stake 25`"), "{}", without_margin.messages);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_edit_stays_and_reaches_the_registry() {
    let market = Market::with_rich_owner().await;
    let first = Run::of(market.setup("provider", PROVIDER_OPTIONS)).await;
    assert_eq!(first.report["tokens"], "SPON, DUSD", "{}", first.messages);

    let file = market.config("provider");
    let text = std::fs::read_to_string(&file).unwrap();
    let edited = text.replace("tokens = [\"SPON\", \"DUSD\"]", "tokens = [\"dusd\"]");
    let edited = edited.replace("memory = \"1Gi\"", "memory = 2");
    std::fs::write(&file, &edited).unwrap();
    let second = Run::of(market.setup("provider", &["--domain", "other.localhost"])).await;
    second.assert_ready();
    assert_eq!(std::fs::read_to_string(&file).unwrap(), edited);
    for part in ["public.domain stays", "reserve.memory is only 1 MiB", "record up to the configuration"] {
        assert!(second.messages.contains(part), "{}", second.messages);
    }
    let registry =
        IProviderRegistry::new(market.network.book.provider_registry, market.network.anvil.provider());
    let record = registry.record(U256::ONE).call().await.unwrap();
    assert_eq!(record.tokens.to::<u64>(), 0b10);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_that_waits_for_approval_is_proposed_once() {
    let market = Market::with_rich_owner().await;
    let Devnet { anvil, book, .. } = &market.network.devnet;
    let govern = async |call: Vec<u8>| {
        anvil.send_unsigned(anvil.key(0).address(), book.provider_registry, call).await.unwrap();
    };
    govern(IProviderRegistry::setAutoApprovalCall { on: false }.abi_encode()).await;
    let sent_before = market.sent().await;
    for _ in 0..2 {
        let run = Run::of(market.setup("provider", PROVIDER_OPTIONS)).await;
        assert!(run.report["to_do"].to_string().contains("approved proposal 1"), "{}", run.messages);
    }
    govern(IProviderRegistry::approveCall { proposal: U256::ONE }.abi_encode()).await;
    Run::of(market.setup("provider", PROVIDER_OPTIONS)).await.assert_ready();
    assert_eq!(market.sent().await - sent_before, 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_input_writes_no_configuration_and_sends_nothing() {
    let market = Market::with_rich_owner().await;
    let sent_before = market.sent().await;
    for (daemon, options, expected) in [
        ("provider", ["--set", "public.tokens=['USDC']"], "SPON, DUSD"),
        ("provider", ["--set", "offer.memroy=1Gi"], "memroy"),
        ("provider", ["--set", "runtime.docker=/nowhere/docker.sock"], "cannot ask Docker"),
        ("provider", ["--domain", "No Name"], "public.domain"),
        ("matchmaker", ["--set", "keeper.jitter_ms=soon"], "jitter_ms"),
        ("slark", ["--set", "nonsense"], "section.key=value"),
    ] {
        let run = Run::of(market.setup(daemon, &options)).await;
        assert!(run.messages.contains(expected), "{options:?}: {}", run.messages);
        assert!(!market.config(daemon).exists(), "{options:?}");
    }
    let run = Run::of(market.setup("matchmaker", &["--stake", "10"])).await;
    assert!(run.messages.contains("needs 1000 SPON"), "{}", run.messages);
    assert_eq!(market.sent().await, sent_before);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_setup_stakes_again_for_an_owner_who_leaves_only_on_request() {
    let market = Market::with_rich_owner().await;
    Run::of(market.setup("provider", PROVIDER_OPTIONS)).await.assert_ready();
    market.owner.json(&["stake", "undelegate", "1", "all"]).await.unwrap();
    let sent_before = market.sent().await;

    let run = Run::of(market.setup("provider", &[])).await;
    assert!(run.report["to_do"].to_string().contains("--stake 75"), "{} {}", run.report, run.messages);
    assert_eq!(market.sent().await, sent_before);

    Run::of(market.setup("provider", &["--stake", "50"])).await.assert_ready();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_setup_after_the_loss_of_its_keys_buys_no_licenses_again() {
    let market = Market::with_rich_owner().await;
    let setup = || Run::of(market.setup("slark", &["--licenses", "2"]));
    let first = setup().await;
    first.assert_ready();
    std::fs::remove_dir_all(market.folder("slark")).unwrap();
    let sent_before = market.sent().await;

    let refused = setup().await;
    assert!(refused.messages.contains("`iono slark release`"), "{}", refused.messages);
    assert_eq!(market.sent().await, sent_before);

    market.owner.json(&["slark", "release", "1", "2"]).await.unwrap();
    let second = setup().await;
    second.assert_ready();
    assert_eq!(second.report["licenses"], first.report["licenses"]);
}
