//! `iono admin deploy` on an empty chain, and the commands around it.

use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use alloy::primitives::{Address, U256, address};
use alloy::providers::Provider as _;
use alloy::providers::ext::AnvilApi as _;
use alloy::sol_types::SolCall as _;
use iono_bindings::{AddressBook, IAccessManager, IERC20};
use iono_testkit::{Anvil, Devnet, events, forge_environment, paths};
use iono_time::DAY;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use crate::person::{Person, Run, market, repository, run};

const SPON: u128 = 10_u128.pow(18);
const CREATE2_FACTORY: Address = address!("4e59b44847b379578588920cA78FbF26c0B4956C");

/// The command of account 0, which writes `book.json`. It runs outside the checkout, as an installed `iono` does.
fn deploy(anvil: &Anvil, deployer: &Person, more: &[&str]) -> Command {
    let key = deployer.write("deployer.key", &alloy::hex::encode(anvil.key(0).to_bytes()));
    let mut command = deployer.command(&["admin", "deploy", "--rpc", &anvil.url()]);
    command.args(more).arg("--private-key-file").arg(key).arg("--out").arg(deployer.path("book.json"));
    let forge = paths::foundry("forge").unwrap();
    let path = std::env::join_paths([forge.parent().unwrap(), Path::new("/usr/bin"), Path::new("/bin")]);
    command.current_dir(deployer.home.path()).env("PATH", path.unwrap());
    command
}

fn succeeds(mut command: Command) -> Run {
    let run = run(command.output().unwrap());
    assert_eq!(run.code, 0, "{}", run.stderr);
    run
}

#[track_caller]
fn assert_refused(mut command: Command, why: &str) {
    let run = run(command.output().unwrap());
    assert!(run.code != 0 && run.stderr.contains(why), "{}: {}", run.code, run.stderr);
}

/// Kills the command when it has begun to send so many transactions.
fn interrupt(mut command: Command, transactions: usize) {
    let mut child = command.stderr(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    let (mut seen, start) = (Vec::new(), format!("{transactions} of "));
    assert!(
        lines.by_ref().inspect(|line| seen.push(line.clone())).any(|line| line.starts_with(&start)),
        "{seen:#?}"
    );
    child.kill().unwrap();
    child.wait().unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn sb5_a_launch_locks_the_allocations_and_schedules_the_emission() {
    let (anvil, deployer) = (Anvil::start().await.unwrap(), Person::unconfigured());
    let team = anvil.key(1).address();
    let plan = format!(
        "roles.foundation = 'deployer'\n\
         parameters.committees = true\n[supply]\npreset = 'spacebook'\ndeposits = 'deployer'\nliquidity = 'deployer'\n\
         ecosystem = 'deployer'\nteam = '{team}'\ninvestors = 'deployer'\ninvestors_over = '730d'\n\
         liquidity_percent = 10\nscheduling_percent = 35"
    );
    succeeds(deploy(
        &anvil,
        &deployer,
        &["--plan", &deployer.write("plan.toml", &plan).display().to_string()],
    ));
    let devnet =
        Devnet::with_book(anvil, AddressBook::load(deployer.path("book.json")).unwrap()).await.unwrap();
    let user = Person::unconfigured();
    user.json(&[
        "init",
        "--rpc",
        &devnet.anvil.url(),
        "--address-book",
        &devnet.book_path().display().to_string(),
    ]);
    user.json(&[
        "wallet",
        "import",
        "--private-key-file",
        &deployer.path("deployer.key").display().to_string(),
    ]);
    assert_eq!(
        user.json(&["admin", "emission", "show"])["splits"],
        json!([{"from_era": 2, "split": [4_800, 1_600, 100, 3_500]}])
    );
    assert_eq!(user.json(&["gov", "committee", "list"])["powers"][2]["committee"], 3);

    devnet.anvil.advance(180 * DAY).await.unwrap();
    let supply = user.json(&["admin", "supply", "--release"]);
    let millions = |lock: &Value| (lock["held"].as_str().unwrap().parse::<f64>().unwrap() / 1e6).round();
    assert_eq!(supply["total"], "550000000");
    assert!(
        supply["locks"].as_array().unwrap().iter().map(millions).eq([100.0, 135.0, 138.0, 50.0]),
        "{supply}"
    );
    let paid = IERC20::new(devnet.book.spon, devnet.anvil.provider()).balanceOf(team).call().await.unwrap();
    assert_eq!(paid.to::<u128>() / SPON / 1_000_000, 12);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_later_run_cannot_spoil_a_planned_market() {
    let plan = "roles.foundation = 'deployer'\n\
                [supply]\npreset = 'spacebook'\ndeposits = 'deployer'\nliquidity = 'deployer'\necosystem = 'deployer'\n\
                team = 'deployer'\ninvestors = 'deployer'\ninvestors_over = '730d'\n\
                liquidity_percent = 10\nscheduling_percent = 35";
    let (anvil, deployer) = planner(plan).await;
    let with_plan = || deploy(&anvil, &deployer, &["--plan", "plan.toml"]);

    interrupt(with_plan(), 5);
    assert_refused(deploy(&anvil, &deployer, &[]), "has begun with a plan");

    succeeds(with_plan());
    assert!(!deployer.path("book.unfinished.json").exists());
    assert_refused(deploy(&anvil, &deployer, &["--dev"]), "this market is no devnet");

    // The launch is taken back to the last block before the locks are filled.
    let book = AddressBook::load(deployer.path("book.json")).unwrap();
    let chain = anvil.provider();
    let minted = events::last::<IERC20::Transfer>(chain, book.spon, |_| true).await.unwrap().block;
    anvil.reorg(chain.get_block_number().await.unwrap() + 1 - minted).await.unwrap();
    deployer.write("plan.toml", &plan.replace("730d", "1000d"));
    assert_refused(with_plan(), "an earlier run has made InvestorsLock");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_configured_address_book_is_not_replaced_by_another_markets() {
    let configured = market().await;
    let user = Person::funded(&configured);
    let book = std::fs::read(configured.book_path()).unwrap();

    assert_refused(user.command(&["admin", "deploy", "--dev"]), "the address book of another market");

    assert_eq!(std::fs::read(configured.book_path()).unwrap(), book);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_launch_that_is_interrupted_five_times_ends_as_planned() {
    let (anvil, deployer) = (Anvil::start().await.unwrap(), Person::unconfigured());
    let [first, admin, guardian, holder] = [0, 1, 2, 3].map(|index| anvil.key(index).address());
    let plan = format!(
        "roles = {{ admin = '{admin}', guardian = '{guardian}', foundation = 'deployer' }}\n\
         balances = {{ {holder} = 700, deployer = '0.5' }}\n\
         faucet = {{ spon = 10, dollars = 5, accounts_per_day = 3, days = 10 }}\n\
         licenses = [{{ tier = 2, count = 50, price = 1, token = 'spon' }}]"
    );
    let plan = deployer.write("plan.toml", &plan).display().to_string();
    anvil.provider().anvil_set_block_timestamp_interval(12).await.unwrap();
    anvil.mine(150).await.unwrap();
    // The launch has more than 65 transactions.
    let seed = if std::env::var_os("REPLAY_ALL").is_some() { rand::random() } else { 1 };
    let mut random = rand::rngs::StdRng::seed_from_u64(seed);
    for _ in 0..5 {
        interrupt(deploy(&anvil, &deployer, &["--plan", &plan]), random.random_range(3..=13));
    }
    succeeds(deploy(&anvil, &deployer, &["--plan", &plan]));

    let (book, chain) = (AddressBook::load(deployer.path("book.json")).unwrap(), anvil.provider());
    assert_eq!(book.escrow, market().await.book.escrow, "as in any deployment of this key");
    for (block, has_code) in [(book.start_block - 1, false), (book.start_block, true)] {
        let code = chain.get_code_at(book.access_manager).number(block).await.unwrap();
        assert_eq!(!code.is_empty(), has_code, "seed {seed}");
    }
    let spon = IERC20::new(book.spon, chain);
    for (owner, wei) in [(holder, 700 * SPON), (first, SPON / 2), (book.faucet.unwrap(), 300 * SPON)] {
        assert_eq!(spon.balanceOf(owner).call().await.unwrap(), U256::from(wei), "seed {seed}");
    }
    assert_eq!(spon.totalSupply().call().await.unwrap(), U256::from(1_000 * SPON + SPON / 2), "seed {seed}");

    let user = Person::unconfigured();
    let joined = user.json(&["init", "--rpc", &anvil.url(), "--address-book", &first.to_string()]);
    assert_eq!(AddressBook::load(joined["address_book"].as_str().unwrap()).unwrap(), book);
    let checked = user.json(&["admin", "check"]);
    let holders = |role: &Value| {
        let name = |one: &Value| one["name"].as_str().map_or_else(|| one["address"].clone(), Value::from);
        let mut names: Vec<Value> = role["holders"].as_array().unwrap().iter().map(name).collect();
        names.sort_by_key(Value::to_string);
        names
    };
    let roles: Vec<_> = checked["roles"].as_array().unwrap().iter().map(holders).collect();
    let expected = json!([
        [admin],
        [admin, "arbiter"],
        [admin, "eraManager"],
        [admin, "eraManager"],
        [admin, "guardian"],
        [guardian],
        ["deployer"]
    ]);
    assert_eq!(json!(roles), expected, "seed {seed}");
    let speeds = checked["findings"].as_array().unwrap().iter().find(|finding| finding["name"] == "speeds");
    assert_eq!(speeds.unwrap()["detail"], "providers need one from era 2 on");

    user.json(&["wallet", "new"]);
    assert_eq!(user.json(&["faucet", "--amount", "4"])["token"], "TESTUSD");
    let message = user.fails(6, &["faucet", "--amount", "2"]);
    assert!(message.contains("5 TESTUSD a day, and has 1 TESTUSD left"), "{message}");
    user.json(&["faucet", "--amount", "10", "--token", "SPON"]);
    user.fails(5, &["admin", "mint", "1", "--to", &holder.to_string()]);
    assert_verifiable(&anvil, &deployer).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_that_changes_during_the_launch_leaves_no_rights_behind() {
    let (anvil, deployer) = (Anvil::start().await.unwrap(), Person::unconfigured());
    let [first, replaced, admin, guardian] = [0, 1, 2, 3].map(|index| anvil.key(index).address());
    let with_plan = |text: String| {
        deploy(&anvil, &deployer, &["--plan", deployer.write("plan.toml", &text).to_str().unwrap()])
    };
    succeeds(with_plan(format!(
        "roles.foundation = 'deployer'\nroles.admin = '{replaced}'\nbalances.deployer = 5"
    )));
    let (book, chain) = (AddressBook::load(deployer.path("book.json")).unwrap(), anvil.provider());
    // The launch is taken back to the last block before the first balances: their contract has its role by then.
    let minted = events::last::<IERC20::Transfer>(chain, book.spon, |_| true).await.unwrap().block;
    anvil.reorg(chain.get_block_number().await.unwrap() + 1 - minted).await.unwrap();
    succeeds(with_plan("roles.admin = 'deployer'".to_owned()));
    succeeds(with_plan(format!("roles.guardian = '{guardian}'")));
    let book = deployer.path("book.json").display().to_string();
    let checked = || {
        let run = deployer.run(&["admin", "check", "--json", "--rpc", &anvil.url(), "--address-book", &book]);
        serde_json::from_str::<Value>(&run.stdout).unwrap()
    };
    let (roles, rights) = (checked()["roles"].take(), || checked()["findings"][5].take());
    assert_eq!(roles[5]["holders"][0]["address"], json!(guardian));
    assert_eq!((&rights()["name"], &rights()["state"]), (&json!("rights"), &json!("ok")), "{roles}");

    let manager = AddressBook::load(&book).unwrap().access_manager;
    let grant = IAccessManager::grantRoleCall { role: 2, account: admin, delay: 0 };
    anvil.send_unsigned(first, manager, grant.abi_encode()).await.unwrap();
    assert!(rights()["detail"].as_str().unwrap().contains(&format!("{admin} is a minter")));
}

/// The compiler makes the deployed code from the standard JSON.
async fn assert_verifiable(anvil: &Anvil, deployer: &Person) {
    let mut verify = deployer.command(&["admin", "verify", "faucet", "--json", "--rpc", &anvil.url()]);
    verify.arg("--address-book").arg(deployer.path("book.json")).arg("--out").arg(deployer.path("sources"));
    verify.current_dir(deployer.home.path()).env("PATH", "");
    let source = serde_json::from_str::<Value>(&succeeds(verify).stdout).unwrap()[0].take();
    // Not `tools/solc`, which adds to the input.
    let mut solc = Command::new("node");
    let script = "fs.writeFileSync(1, require('solc').compile(fs.readFileSync(0, 'utf8')))";
    solc.args(["--eval", script]).current_dir(repository(""));
    solc.stdin(std::fs::File::open(source["input"].as_str().unwrap()).unwrap());
    let compiled: Value = serde_json::from_str(&succeeds(solc).stdout).unwrap();
    let (path, name) = source["contract"].as_str().unwrap().split_once(':').unwrap();
    let code = compiled["contracts"][path][name]["evm"]["bytecode"]["object"].as_str().unwrap();
    let creation = alloy::hex::decode(code.to_owned() + &source["arguments"].as_str().unwrap()[2..]).unwrap();
    let request = alloy::network::TransactionBuilder::with_deploy_code(
        alloy::rpc::types::TransactionRequest::default(),
        creation,
    );
    let deployed = anvil.provider().get_code_at(source["address"].as_str().unwrap().parse().unwrap()).await;
    assert_eq!(anvil.provider().call(request).await.unwrap(), deployed.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_sent_on_a_chain_or_with_a_balance_that_is_not_enough() {
    let (anvil, deployer) = (Anvil::start().await.unwrap(), Person::unconfigured());
    let fails = |code, more: &[&str], why: &str| {
        let run = run(deploy(&anvil, &deployer, more).output().unwrap());
        assert!(run.code == code && run.stderr.contains(why), "{}: {}", run.code, run.stderr);
    };
    anvil.fund(anvil.key(0).address(), SPON / 100).await.unwrap();
    fails(6, &[], "has 0.010000000000000000 ether, and needs about");
    fails(2, &["--plan", repository("deploy/network.toml").to_str().unwrap()], "but the RPC serves chain");
    fails(2, &["--plan", deployer.write("plan.toml", "# later").to_str().unwrap()], "is empty");
    anvil.provider().anvil_set_code(CREATE2_FACTORY, Default::default()).await.unwrap();
    fails(5, &[], "it has no CREATE2 factory");
    assert_eq!(anvil.provider().get_transaction_count(anvil.key(0).address()).await.unwrap(), 0);
}

/// A chain whose block time is known, and a deployer with this plan in `plan.toml`.
async fn planner(plan: &str) -> (Anvil, Person) {
    let anvil = Anvil::start().await.unwrap();
    anvil.mine_spaced(20, 2).await.unwrap();
    let deployer = Person::unconfigured();
    deployer.write("plan.toml", plan);
    (anvil, deployer)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_shows_every_value_with_its_unit() {
    let plan = "roles.foundation = 'deployer'\nbalances.deployer = 5000\ndelays.holdback = '4h'\n\
                parameters = { emission = '100 SPON', commission = 15, pool_limit = '5 SPON' }";
    let (anvil, deployer) = planner(plan).await;

    let mut command = deploy(&anvil, &deployer, &["--plan", "plan.toml", "--dry-run", "--json"]);
    // Neither a variable beside a plan nor the user's settings for other projects of Foundry count.
    command.env("UNBONDING", "1").env("FOUNDRY_SOLC", "/nowhere/solc");
    let result: Value = serde_json::from_str(&succeeds(command).stdout).unwrap();

    let values = result["values"].as_array().unwrap();
    for [key, value, unit, text, from] in [
        ["balances.deployer", "5000000000000000000000", "wei", "5,000 SPON", "plan"],
        ["delays.holdback", "14400", "seconds", "4 hours", "plan"],
        ["delays.unbonding", "604800", "seconds", "7 days", "default"],
        ["parameters.emission", "100000000000000000000", "wei", "100 SPON", "plan"],
        ["parameters.commission", "15", "basis points", "0.15%", "plan"],
        ["parameters.match_fee", "5", "cents", "$0.05", "default"],
        ["parameters.require_speed", "true", "flag", "true", "default"],
    ] {
        let expected = json!({ "key": key, "value": value, "unit": unit, "text": text, "from": from });
        assert!(values.contains(&expected), "{expected} is not in {values:#?}");
    }
    let bid_blocks = values.iter().find(|value| value["key"] == "parameters.bid_blocks");
    assert_eq!(bid_blocks.unwrap()["from"], "block_time");
    let warnings = result["warnings"].to_string();
    assert!(warnings.contains("15 is 0.15%"), "{warnings}");
    assert!(warnings.contains("`parameters.pool_limit` has no effect"), "{warnings}");
    assert!(!deployer.path("book.json").exists());
    assert_eq!(anvil.provider().get_transaction_count(anvil.key(0).address()).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_that_the_script_refuses_is_explained_by_its_keys() {
    let (anvil, deployer) = planner("balances.deployer = 5").await;
    assert_refused(deploy(&anvil, &deployer, &["--plan", "plan.toml"]), "`roles.foundation` of the plan");
    for (plan, code, why) in [
        ("parameters.sequencer_feed = '0x1111111111111111111111111111111111111111'", 2, "sequencer_feed"),
        ("parameters.spon_price = 1", 2, "it has to be from $0.00001 to"),
        ("delays.judge_delay = '1d'", 5, "`delays.unbonding` is 7 days"),
        ("parameters.slark_min_operators = 101", 5, "`parameters.slark_capacity` is 100 operators"),
    ] {
        deployer.write("plan.toml", &format!("roles.foundation = 'deployer'\n{plan}"));
        let run = run(deploy(&anvil, &deployer, &["--plan", "plan.toml"]).output().unwrap());
        assert!(run.code == code && run.stderr.contains(why), "{plan}: {}: {}", run.code, run.stderr);
    }
    assert_eq!(anvil.provider().get_transaction_count(anvil.key(0).address()).await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_checkout_plans_what_the_built_in_contracts_plan() {
    let (anvil, deployer) = planner("roles.foundation = 'deployer'\nbalances.deployer = 5").await;
    let dry_run = || deploy(&anvil, &deployer, &["--plan", "plan.toml", "--dry-run", "--json"]);
    let mut from_checkout = dry_run();
    from_checkout.arg("--repository").arg(repository(""));
    from_checkout.envs(forge_environment(deployer.home.path()).await.unwrap());
    // The compiler needs Node.js.
    from_checkout.env("PATH", std::env::var_os("PATH").unwrap());

    let from_checkout = succeeds(from_checkout);

    assert!(from_checkout.stderr.contains("using the contracts in"), "{}", from_checkout.stderr);
    assert_eq!(from_checkout.stdout, succeeds(dry_run()).stdout);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_check_names_what_a_market_lacks_and_a_minter_mints() {
    let devnet = market().await;
    let (admin, to) = (Person::admin(&devnet), Address::repeat_byte(7));
    admin.json(&["admin", "guardian", "pause"]);
    let run = admin.run(&["admin", "check"]);
    assert!(run.code == 3 && run.stderr.contains("entry, licenses"), "{}\n{}", run.stdout, run.stderr);
    assert!(run.stdout.contains("`iono admin slark sale`"), "{}", run.stdout);

    admin.json(&["admin", "mint", "2.5", "--to", &to.to_string()]);
    let balance = IERC20::new(devnet.book.spon, devnet.anvil.provider()).balanceOf(to).call().await;
    assert_eq!(balance.unwrap(), U256::from(5 * SPON / 2));
    let message = admin.fails(5, &["admin", "mint", "1000000000", "--to", &to.to_string()]);
    assert!(message.contains("no more than 1000000000 SPON"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_book_comes_from_a_url_and_a_wrong_start_block_is_corrected() {
    let devnet: Devnet = market().await;
    let mut book = json!(AddressBook { start_block: 0, ..devnet.book.clone() });
    book["laterKey"] = json!(1);
    let (listener, text) = (tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap(), book.to_string());
    let (url, user, rpc) =
        (format!("http://{}", listener.local_addr().unwrap()), Person::unconfigured(), devnet.anvil.url());
    let file = user.write("old.json", &text).display().to_string();
    tokio::spawn(
        axum::serve(listener, axum::Router::new().route("/book", axum::routing::get(text))).into_future(),
    );

    let out = user.path("for-a-daemon.json").display().to_string();
    user.json(&["init", "--rpc", &rpc, "--address-book", &format!("{url}/book"), "--out", &out]);
    // Block 1 has the factory of addresses.
    assert_eq!(AddressBook::load(&out).unwrap(), AddressBook { start_block: 2, ..devnet.book.clone() });
    assert!(user.fails(3, &["init", "--address-book", &format!("{url}/other")]).contains("404"));
    let stranger = Address::repeat_byte(7).to_string();
    assert!(user.fails(7, &["init", "--address-book", &stranger]).contains("has deployed no market"));

    user.json(&["admin", "token", "list", "--address-book", &file]);
    book["startBlock"] = json!(2);
    let written = || serde_json::from_slice::<Value>(&std::fs::read(&file).unwrap()).unwrap();
    assert_eq!(written(), book);

    for too_high in [40, 1_000_000] {
        user.write(
            "old.json",
            &book.to_string().replace("\"startBlock\":2", &format!("\"startBlock\":{too_high}")),
        );
        let run = user.run(&["admin", "check", "--address-book", &file]);
        assert!(run.code == 3 && run.stdout.contains("the market began in block 2"), "{}", run.stdout);
        user.json(&["init", "--address-book", &file]);
        assert_eq!(written(), book);
    }
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_devnet_is_deployed_once() {
        let anvil = Anvil::start().await.unwrap();
        let admin = Person::unconfigured();
        let deploy = || {
            let run = succeeds(deploy(&anvil, &admin, &["--dev"]));
            let minters = format!("role minter: {} (the deployer) EraManager", anvil.key(0).address());
            assert!(run.stderr.contains(&minters), "{}", run.stderr);
            AddressBook::load(admin.path("book.json")).unwrap()
        };

        let book = deploy();
        let chain = anvil.provider();
        assert_eq!(book.chain_id, chain.get_chain_id().await.unwrap());
        assert_eq!(book.tokens.len(), 2, "SPON and the test dollar");
        let blocks = chain.get_block_number().await.unwrap();
        assert_eq!(deploy(), book);
        assert_eq!(chain.get_block_number().await.unwrap(), blocks, "the second run sent a transaction");
    }
}
