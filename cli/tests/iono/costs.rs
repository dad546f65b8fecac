//! `iono costs` against the balances of the real contracts. The tests act as providers, holders and nodes.

mod function;

use alloy::primitives::aliases::{U80, U96, U160};
use alloy::primitives::{Address, B256, U256};
use alloy::providers::Provider as _;
use alloy::rpc::types::TransactionRequest;
use alloy::signers::local::PrivateKeySigner;
use iono_bindings::{IERC20, IEscrow, ILeaseBook, IOrderBook, IUsageBook, Spec, Terms, order_flags};
use iono_client::costs::Day;
use iono_client::store::{DeploymentRecord, DirectoryStore, Store as _};
use iono_primitives::money::parse_decimal;
use iono_primitives::{LeaseId, Rate};
use iono_testkit::paymaster::Kind;
use iono_testkit::{Devnet, Fault, ProviderSetup, PublicRpc, TENANT_DEPOSIT, events};
use iono_time::{DAY, HOUR};
use iono_usage::{ChannelKey, FundSettings, VoucherDomain, fund_id};
use serde_json::{Value, json};

use self::function::Function;
use crate::old_chain::{closed_port, counted, short_ranges};
use crate::person::{Person, quick_market, repository};

const GWEI: u64 = 1_000_000_000;

/// Ann, who rents from the one provider of a market.
struct Renter {
    devnet: Devnet,
    ann: Person,
    key: PrivateKeySigner,
    hot: PrivateKeySigner,
    first_wei: U256,
    _endpoint: tokio::net::TcpSocket,
}

impl Renter {
    async fn start() -> Self {
        let devnet = quick_market().await;
        let hot = devnet.anvil.key(2);
        let socket = closed_port();
        let endpoint = socket.local_addr().unwrap().to_string();
        let setup = ProviderSetup { endpoint, ..ProviderSetup::new(devnet.anvil.key(1), hot.clone()) };
        devnet.provider(&setup).await.unwrap();
        let key = devnet.anvil.key(7);
        let first_wei = devnet.anvil.provider().get_balance(key.address()).await.unwrap();
        Self { ann: Person::with_key(&devnet, &key), devnet, key, hot, first_wei, _endpoint: socket }
    }

    /// The base fee falls with each block, so gas stays dear only if this is repeated.
    async fn set_base_fee(&self, wei: u64) {
        let chain = self.devnet.anvil.provider();
        let _: Value =
            chain.raw_request("anvil_setNextBlockBaseFeePerGas".into(), [U256::from(wei)]).await.unwrap();
        self.devnet.anvil.mine(1).await.unwrap();
    }

    /// Ann's test dollars outside budgets, as the contracts have them. Nobody else rents or has funds.
    async fn held_on_chain(&self) -> U256 {
        let chain = self.devnet.anvil.provider();
        let book = &self.devnet.book;
        let dollar = IERC20::new(self.devnet.dollar().await.unwrap(), chain.clone());
        let mut held: U256 = dollar.balanceOf(self.key.address()).call().await.unwrap();
        let escrow = IEscrow::new(book.escrow, chain.clone());
        let wallet_count: u64 = escrow.walletCount().call().await.unwrap().to();
        for wallet in (1..=wallet_count).map(U256::from) {
            let owner = escrow.ownerOf(wallet).call().await.unwrap();
            if owner == self.key.address() || Some(owner) == book.usage_book {
                held += escrow.balanceOf(wallet, U256::ONE).call().await.unwrap();
            }
        }
        let orders = IOrderBook::new(book.order_book, chain.clone());
        let leases = ILeaseBook::new(book.lease_book, chain.clone());
        let lease_count: u64 = orders.orderCount().call().await.unwrap().to();
        for lease in (1..=lease_count).map(U256::from) {
            held += leases.lockedOf(lease).call().await.unwrap();
        }
        held
    }

    /// Rents at a price that rounds in each second, and records the manifest's name as `iono` does.
    async fn rent(&self, name: &str, hours: u32) -> u64 {
        self.set_base_fee(GWEI).await;
        let lease = self.devnet.rent(&self.key, &self.hot, "0.137", hours).await.unwrap().0;
        let record = DeploymentRecord {
            chain_id: self.devnet.book.chain_id,
            order_book: self.devnet.book.order_book,
            account: self.key.address(),
            hash: U256::from(lease).into(),
            salt: B256::ZERO,
            manifest: String::new(),
            order: Some(lease),
            done: true,
            created: 0,
            name: Some(name.to_owned()),
            process: None,
        };
        DirectoryStore::new(self.ann.home.path()).save_deployment(&record).await.unwrap();
        lease
    }

    /// Rents, and leaves the files that `iono run` has of a job on that lease.
    async fn rent_for_job(&self, hours: u32) -> u64 {
        let lease = self.rent("job-0a1b2c3d-0", hours).await;
        let saved = std::fs::read(repository("crates/clients/jobs/tests/job-1/job.json")).unwrap();
        let mut job: Value = serde_json::from_slice(&saved).unwrap();
        job["chain_id"] = json!(self.devnet.book.chain_id);
        job["order_book"] = json!(self.devnet.book.order_book);
        job["account"] = json!(self.key.address());
        job["version"] = json!(2);
        job["settings"] = json!({"name": "train"});
        let entry = json!({"rental": {
            "index": 0, "order": lease, "provider": 1, "seconds": 3_600, "cost": "0x0", "is_ready": true, "is_closed": false
        }});
        std::fs::create_dir_all(self.ann.path("jobs/0a1b2c3d")).unwrap();
        self.ann.write("jobs/0a1b2c3d/job.json", &job.to_string());
        self.ann.write("jobs/0a1b2c3d/journal.jsonl", &format!("{entry}\n"));
        lease
    }

    /// Cancels an order that has a bid, and has the provider accept a direct one. Returns the lease of that.
    async fn forfeit_and_rent_directly(&self) -> u64 {
        let Self { devnet, key, hot, .. } = self;
        let book = devnet.book.order_book;
        let wallet = devnet.wallet(key, TENANT_DEPOSIT).await.unwrap();
        let rate = Rate::from_hourly("0.137").unwrap();
        let cancelled = devnet.order(key, wallet, rate).await.unwrap();
        devnet.bid(hot, cancelled, rate).await.unwrap();
        devnet.send(key, book, IOrderBook::cancelCall { order: cancelled.into() }).await.unwrap();

        let created = events::last(devnet.anvil.provider(), book, |_: &IOrderBook::OrderCreated| true).await;
        let spec = Spec { providers: U256::ONE, ..created.unwrap().event.spec };
        let flags = order_flags::PROVIDER | order_flags::ALLOW_LIST;
        let order =
            devnet.place_order(key, Terms { flags, ..devnet.terms(wallet, rate) }, spec).await.unwrap();
        let [word0, _] = devnet.order_words(order).await.unwrap().packed();
        let accept = IOrderBook::acceptCall { order: order.into(), word0, rate: U80::from(rate.0), fizz: 0 };
        devnet.send(hot, book, accept).await.unwrap();
        order.0
    }

    async fn settle_after(&self, seconds: u64, leases: &[u64]) {
        self.devnet.anvil.advance(seconds).await.unwrap();
        self.set_base_fee(5 * GWEI).await;
        let settle = ILeaseBook::settleManyCall { leases: leases.iter().copied().map(U256::from).collect() };
        self.devnet.send(&self.hot, self.devnet.book.lease_book, settle).await.unwrap();
    }

    async fn close(&self, lease: u64) {
        self.devnet.close_lease(&self.key, LeaseId(lease)).await.unwrap();
    }

    /// Makes a fund that pays `units` to the provider, half of them for traffic.
    async fn pay_by_use(&self, manager: Address, units: u64) {
        let Self { devnet, key, .. } = self;
        let book = devnet.book.usage_book.unwrap();
        let salt = manager.into_word();
        let settings = FundSettings { manager, ..FundSettings::default() };
        devnet.send(key, book, IUsageBook::createCall { token: U256::ONE, salt, settings }).await.unwrap();
        let fund = fund_id(key.address(), 1, salt);
        self.ann.json(&["usage", "top-up", &fund.to_string(), "10"]);
        let channel = ChannelKey { fund, payee: U160::ONE, salt: U96::ZERO };
        let open =
            IUsageBook::openCall { key: channel.clone(), signer: key.address(), limit: U96::from(2 * units) };
        devnet.send(key, book, open).await.unwrap();
        let domain = VoucherDomain::new(devnet.book.chain_id, book);
        let voucher = domain.sign(key, channel, U96::from(units), U96::from(units / 2)).unwrap();
        devnet.send(&self.hot, book, IUsageBook::redeemCall { vouchers: vec![voucher] }).await.unwrap();
    }

    /// Ann has been given so many gifts, and has `budgets` with functions.
    async fn assert_adds_up(&self, costs: &Value, gifts: u128, budgets: U256) {
        assert_eq!(costs["gaps"], json!([]));
        let total = &costs["totals"][0];
        let held = self.held_on_chain().await;
        assert_eq!(holdings(&self.ann), held);
        let gone = U256::from(gifts * TENANT_DEPOSIT) - held - budgets;
        assert_eq!(dollars(&total["total"]) - dollars(&total["unsettled"]), gone, "{costs:#}");
        assert_eq!(sum(&costs["rows"], &["usage", "fees"]), dollars(&total["total"]));
        let wei = self.devnet.anvil.provider().get_balance(self.key.address()).await.unwrap();
        assert!(self.first_wei - wei > U256::from(1_000_000 * GWEI), "gas is too cheap: {}", costs["gas"]);
        assert_eq!(parse_decimal(costs["gas"].as_str().unwrap(), 18).unwrap(), self.first_wei - wei);
    }
}

fn dollars(amount: &Value) -> U256 {
    parse_decimal(amount.as_str().unwrap(), 6).unwrap()
}

/// Adds up some fields of those items of a list that are in test dollars.
fn sum(list: &Value, fields: &[&str]) -> U256 {
    let items = list.as_array().unwrap().iter().filter(|item| item["token"] == "DUSD");
    items.flat_map(|item| fields.iter().map(move |field| dollars(&item[field]))).sum()
}

/// The test dollars of an account, of its escrow accounts and of its funds.
fn holdings(person: &Person) -> U256 {
    let mut held = sum(&person.json(&["account"])["tokens"], &["balance"]);
    for wallet in person.json(&["wallets"]).as_array().unwrap() {
        held += sum(&wallet["balances"], &["free", "reserved", "locked"]);
    }
    held + sum(&person.json(&["usage", "list"]), &["free", "reserved"])
}

#[tokio::test(flavor = "multi_thread")]
async fn storage_and_calls_are_found_with_few_logs_or_are_named_as_missing() {
    let renter = Renter::start().await;
    let Renter { devnet, ann, key, hot, .. } = &renter;
    devnet.mint(key.address(), TENANT_DEPOSIT).await.unwrap();
    let node = renter.rent("node", 72).await;
    let function = Function::deploy(devnet, key, hot, node).await;
    function.call_over_http(key, 7_777).await;
    renter.pay_by_use(Address::ZERO, 76_543).await;
    renter.settle_after(2 * DAY, &[node]).await;
    renter.pay_by_use(hot.address(), 1_234_567).await;
    devnet.anvil.mine(30).await.unwrap();

    let narrow = PublicRpc::to(&devnet.anvil.url()).await.unwrap();
    narrow.misbehave(&[Fault::ShortRanges(1)]);
    let exact = ann.json(&["costs", "--all", "--by", "day", "--rpc", &narrow.url()]);
    renter.assert_adds_up(&exact, 2, function.budgets_of(key.address()).await).await;
    let (_, [_, requests]) = counted(&Person::unfunded(devnet), &narrow, &["costs", "--all"]);
    assert!(requests < 50, "{requests} requests for a key that has done nothing");

    let silent = PublicRpc::to(&devnet.anvil.url()).await.unwrap();
    silent.misbehave(&[Fault::NoLogs]);
    let day_between = Day::of(devnet.anvil.now().await.unwrap() - DAY).to_string();
    for (period, units) in [
        ("--all".to_owned(), 1_311_110_u64),
        (format!("--until={day_between}"), 76_543),
        (format!("--since={day_between}"), 1_234_567),
    ] {
        let costs = ann.json(&["costs", &period, "--by", "day", "--rpc", &silent.url()]);
        assert_eq!(
            costs["gaps"],
            json!([{"part": "rent"}, {"part": "fund_days"}, {"part": "calls"}]),
            "{period}"
        );
        assert_eq!(costs["rows"][0]["day"], Value::Null, "{costs:#}");
        assert_eq!(dollars(&costs["rows"][0]["total"]), U256::from(units), "{period}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_year_adds_up_behind_a_limited_rpc() {
    let renter = Renter::start().await;
    let ann = &renter.ann;
    for _ in 0..6 {
        let lease = renter.rent("=1+1", 62 * 24).await;
        renter.settle_after(61 * DAY, &[lease]).await;
        renter.close(lease).await;
    }
    // The cache leaves out the newest blocks.
    renter.devnet.anvil.mine(70).await.unwrap();
    let rpc = short_ranges(&renter.devnet).await;
    let (year, [_, requests]) = counted(ann, &rpc, &["costs", "--all"]);
    renter.assert_adds_up(&year, 6, U256::ZERO).await;
    let (again, [_, cached_requests]) = counted(ann, &rpc, &["costs", "--all"]);
    assert_eq!(again, year);
    assert!(cached_requests < requests / 2, "{cached_requests} of {requests} requests");

    let rows = year["rows"].as_array().unwrap();
    let day = rows[100]["day"].as_str().unwrap();
    assert_eq!(ann.json(&["costs", "--since", day, "--until", day])["rows"], json!([rows[100]]));
    // A day at 0.137 an hour, with the payer's fee of 2%.
    assert!(dollars(&rows[100]["total"]).abs_diff(U256::from(3_353_760)) <= U256::ONE, "{}", rows[100]);
    let csv = ann.run(&["costs", "--csv"]).stdout;
    assert_eq!(csv.matches(",lease,'=1+1,DUSD,").count(), 30, "{csv}");
    assert!(csv.lines().next().unwrap().ends_with(",kind"), "{csv}");
    assert!(ann.fails(2, &["costs", "--since", "9999-01-01"]).contains("after its end"));

    let listed = ann.json(&["ps", "--all"]);
    assert_eq!(sum(&listed, &["cost"]), dollars(&year["totals"][0]["total"]));
    let seconds = listed[0]["ended_at"].as_u64().unwrap() - listed[0]["started_at"].as_u64().unwrap();
    assert_eq!((seconds + HOUR) / DAY, 61);

    let silent = PublicRpc::to(&renter.devnet.anvil.url()).await.unwrap();
    silent.misbehave(&[Fault::NoLogs]);
    let estimated = ann.json(&["costs", "--all", "--rpc", &silent.url()]);
    assert_eq!(estimated["gaps"], json!([{"part": "rent"}]));
    assert!(sum(&estimated["totals"], &["total"]).abs_diff(sum(&listed, &["cost"])) < U256::from(20));
}

/// The URL of an RPC that knows nonces only at the present block.
async fn without_old_nonces(devnet: &Devnet) -> String {
    let head = devnet.anvil.provider().get_block_number().await.unwrap();
    let target = devnet.anvil.url();
    let app = axum::Router::new().fallback(move |body: String| {
        let post = iono_testkit::http::client().post(&target).header("content-type", "application/json");
        async move {
            let request: Value = serde_json::from_str(&body).unwrap();
            if request["method"] == "eth_getTransactionCount" && request["params"][1] != format!("{head:#x}")
            {
                let error = json!({"code": -32_000, "message": "missing trie node"});
                return json!({"jsonrpc": "2.0", "id": request["id"], "error": error}).to_string();
            }
            post.body(body).send().await.unwrap().text().await.unwrap()
        }
    });
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, app).await.unwrap() });
    url
}

#[tokio::test(flavor = "multi_thread")]
async fn gas_is_found_without_old_state_or_is_named_as_missing() {
    let devnet = quick_market().await;
    let key = devnet.anvil.key(7);
    let wei = async || devnet.anvil.provider().get_balance(key.address()).await.unwrap();
    let before = wei().await;
    devnet.mint(key.address(), TENANT_DEPOSIT).await.unwrap();
    let ann = Person::with_key(&devnet, &key);
    let sent = ann.json(&["deposit", "5"])["transactions"].as_array().unwrap().len();
    let rpc = without_old_nonces(&devnet).await;
    let costs = ann.json(&["costs", "--rpc", &rpc]);
    assert_eq!(costs["gaps"], json!([]));
    assert_eq!(parse_decimal(costs["gas"].as_str().unwrap(), 18).unwrap(), before - wei().await);

    let elsewhere = Person::with_key(&devnet, &key).json(&["costs", "--rpc", &rpc]);
    assert_eq!(elsewhere["gaps"], json!([{"part": "gas", "transactions": sent}]));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paymasters_charges_add_up_to_the_unit_with_and_without_notes() {
    let mut devnet = quick_market().await;
    let _bundler = devnet.add_paymaster(Kind::Token).await.unwrap();
    let key = devnet.key_without_ether(TENANT_DEPOSIT).await.unwrap();
    let ann = Person::with_key(&devnet, &key);
    ann.json(&["deposit", "5"]);
    ann.json(&["withdraw", "all"]);
    let gone = U256::from(TENANT_DEPOSIT) - holdings(&ann);
    assert!(!gone.is_zero());

    // The nonce that the delegation has used is not missed where old state is pruned.
    let noted = ann.json(&["costs", "--rpc", &without_old_nonces(&devnet).await]);
    let searched = Person::with_key(&devnet, &key).json(&["costs"]);
    for costs in [noted, searched] {
        assert_eq!(costs["gaps"], json!([]));
        assert_eq!(costs["gas"], "0");
        assert_eq!(dollars(&costs["gas_in_token"]), gone);
        assert_eq!(dollars(&costs["dollars"]["total"]), gone);
        assert_eq!(costs["ether_price"]["source"], "paymaster");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forfeit_counts_and_an_accepted_order_has_no_match_fee() {
    let renter = Renter::start().await;
    let ann = &renter.ann;
    renter.set_base_fee(5 * GWEI).await;
    let lease = renter.forfeit_and_rent_directly().await;
    renter.settle_after(5 * HOUR, &[lease]).await;
    let costs = ann.json(&["costs", "--by", "name"]);
    renter.assert_adds_up(&costs, 1, U256::ZERO).await;
    let row = |name: &str| costs["rows"].as_array().unwrap().iter().find(|row| row["name"] == name).unwrap();
    // Ten seconds of the only bid.
    assert_eq!(row("lease 1")["fees"], "0.00038");
    let listed = ann.json(&["ps", "--all"]);
    let cancelled = listed.as_array().unwrap().iter().find(|entry| entry["order"] == 1).unwrap();
    assert_eq!(cancelled["cost"], "0.00038");
    let status = ann.json(&["status", &lease.to_string()]);
    assert_eq!(status["match_fee"], "0");
    assert_eq!(status["cost"], row("lease 2")["total"]);
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_day_of_leases_jobs_storage_and_calls_adds_up_to_the_unit() {
        let renter = Renter::start().await;
        let Renter { devnet, ann, key, hot, .. } = &renter;
        let bobs_key = devnet.anvil.key(8);
        devnet.mint(key.address(), TENANT_DEPOSIT).await.unwrap();
        devnet.mint(bobs_key.address(), TENANT_DEPOSIT).await.unwrap();
        let web = renter.rent("web", 48).await;
        let job = renter.rent_for_job(9).await;
        let node = renter.rent("node", 48).await;
        let leases = [web, job, node];
        let function = Function::deploy(devnet, key, hot, node).await;
        function.trigger(key.address()).await;
        for payer in [key, &bobs_key] {
            function.call_on_chain(payer).await;
            function.call_over_http(payer, 7_777).await;
        }

        renter.settle_after(7 * HOUR + 1, &leases).await;
        assert!(ann.run(&["close", "--all", "--dry-run"]).stdout.contains("(train)"));
        renter.close(job).await;
        assert_eq!(ann.json(&["ps", "--all"])[1]["name"], "train");
        let since = U256::from(devnet.anvil.now().await.unwrap());
        let lease = U256::from(web);
        devnet.send(hot, devnet.book.lease_book, ILeaseBook::pauseCall { lease, since }).await.unwrap();
        renter.settle_after(2 * HOUR + 2, &leases).await;
        devnet.send(hot, devnet.book.lease_book, ILeaseBook::resumeCall { lease }).await.unwrap();
        renter.pay_by_use(hot.address(), 1_234_567).await;
        renter.pay_by_use(Address::ZERO, 76_543).await;
        let mistake = TransactionRequest::default().to(devnet.book.escrow).gas_limit(100_000);
        let sent = devnet.anvil.signing(key).send_transaction(mistake).await.unwrap();
        assert!(!sent.get_receipt().await.unwrap().status());
        renter.settle_after(15 * HOUR, &leases).await;

        let running = ann.json(&["costs", "--by", "day"]);
        let budgets = function.budgets_of(key.address()).await;
        assert_ne!(running["totals"][0]["unsettled"], "0");
        renter.assert_adds_up(&running, 4, budgets).await;

        renter.close(web).await;
        renter.close(node).await;
        let closed = ann.json(&["costs", "--by", "service"]);
        renter.settle_after(4 * HOUR, &leases).await;
        let settled = ann.json(&["costs", "--by", "service"]);
        assert_eq!(settled["totals"][0]["unsettled"], "0");
        assert_eq!(settled["totals"][0]["total"], closed["totals"][0]["total"]);
        renter.assert_adds_up(&settled, 4, budgets).await;
        let rows = settled["rows"].as_array().unwrap();
        let services: Vec<_> = rows.iter().map(|row| row["service"].as_str().unwrap()).collect();
        assert_eq!(services, ["lease", "job", "storage", "vpn", "function", "account"]);
        assert!(rows.iter().all(|row| row["kind"] == row["service"]), "{settled:#}");
        assert!(rows.iter().all(|row| row["gas"] != "0"), "{settled:#}");
        assert_eq!(rows[0]["total"], ann.json(&["ps", "--all"])[0]["cost"]);
        assert_eq!(rows[2]["total"], "1.234567");

        let bob = Person::with_key(devnet, &bobs_key);
        let calls = &bob.json(&["costs", "--by", "service,name"])["rows"][0];
        assert_eq!(calls["name"], format!("{}/prices", key.address()));
        let left = holdings(&bob) + function.budgets_of(bobs_key.address()).await;
        assert_eq!(dollars(&calls["total"]), U256::from(TENANT_DEPOSIT) - left);
    }
}
