//! A function that places orders at a web API which often fails.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use alloy::hex;
use iono_e2e::functions::FunctionNetwork;
use iono_e2e::{Iono, Network, ProviderPlan};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

/// It sends the requests that its input lists, and repeats each after a 429 or a 500.
const CODE: &str = include_str!("../../../../provider/runner/tests/runner/http.wat");
const CALLS: usize = 200;

/// An API that honours idempotency keys.
struct Shop {
    address: String,
    books: Arc<Mutex<Books>>,
    _server: JoinSet<()>,
}

struct Books {
    /// The body of each order by its key.
    orders: BTreeMap<String, String>,
    failures: usize,
    random: StdRng,
}

impl Books {
    /// A 429 comes before the order is taken, and a 500 after it.
    fn answer(&mut self, key: Option<String>, body: String) -> u16 {
        let status = [429, 500, 200, 200, 200][self.random.random_range(0..5_usize)];
        self.failures += usize::from(status != 200);
        if status != 429
            && let Some(key) = key
        {
            self.orders.entry(key).or_insert(body);
        }
        status
    }
}

impl Shop {
    async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let books = Books { orders: BTreeMap::new(), failures: 0, random: StdRng::seed_from_u64(1) };
        let books = Arc::new(Mutex::new(books));
        let shared = books.clone();
        let mut server = JoinSet::new();
        server.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(respond(stream, shared.clone()));
            }
        });
        Self { address, books, _server: server }
    }

    fn settings(&self) -> String {
        format!("code: shop.wasm\nmemory: 16\ntime: 60s\nhosts: [\"{}\"]\n", self.address)
    }

    /// The input, in hexadecimal, that reads the price so many times and then orders an item.
    fn input(&self, reads: usize, item: &str) -> String {
        let read = format!("\0\0\x01\0\0{}\0/price\0\0", self.address);
        let order = format!("\x02\0\x01\0\0{}\0/order\0{item}\0", self.address);
        hex::encode(read.repeat(reads) + order.as_str())
    }

    fn orders(&self) -> Vec<String> {
        let mut orders: Vec<String> = self.books.lock().unwrap().orders.values().cloned().collect();
        orders.sort();
        orders
    }
}

async fn respond(stream: TcpStream, books: Arc<Mutex<Books>>) -> std::io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut headers = BTreeMap::new();
    let mut line = String::new();
    while stream.read_line(&mut line).await? > 2 {
        if let Some((name, value)) = line.split_once(':') {
            headers.insert(name.to_ascii_lowercase(), value.trim().to_owned());
        }
        line.clear();
    }
    let mut body = vec![0; headers.get("content-length").map_or(0, |length| length.parse().unwrap())];
    stream.read_exact(&mut body).await?;
    let status =
        books.lock().unwrap().answer(headers.remove("idempotency-key"), String::from_utf8(body).unwrap());
    let response = format!("HTTP/1.1 {status} -\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
    stream.write_all(response.as_bytes()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn two_hundred_calls_make_two_hundred_orders_at_an_api_that_fails_at_random() {
    let shop = Shop::start().await;
    let mut net = FunctionNetwork::start(Network::start().await.unwrap(), 0).await.unwrap();
    // With its port, the shop would count as the provider's own server, which has no limit at all.
    let rules = "[functions]\nprivate_hosts = [\"127.0.0.1\"]\n\
                 requests_per_minute = 6000\nuntrusted_requests_per_minute = 6000";
    for number in 1..=4 {
        let plan =
            ProviderPlan { extra: rules.to_owned(), ..ProviderPlan::new(&format!("provider-{number}")) };
        net.providers.push(net.network.running_provider(plan).await.unwrap());
    }
    let code = wat::parse_str(CODE).unwrap();
    let folder = net.project("shop", &(shop.settings() + "callers: []\n"), &[("shop.wasm", &code)]).unwrap();
    net.deploy(&folder).await.unwrap();

    let stranger = net.network.fresh_key().address().to_string();
    let filled =
        net.owner.output(&["fn", "budget", "shop", "10", "--chain", "--caller", &stranger]).await.unwrap();
    assert!(String::from_utf8_lossy(&filled.stderr).contains("may not call"), "{filled:?}");

    let items: Vec<String> = (0..CALLS).map(|number| format!("item {number:03}")).collect();
    for item in &items {
        net.run(&["fn", "call", "shop", "--hex", &shop.input(1, item)]).await.unwrap();
    }
    assert_eq!(shop.orders(), items);
    let failures = shop.books.lock().unwrap().failures;
    assert!(failures > CALLS, "only {failures} requests were repeated");
}

#[tokio::test(flavor = "multi_thread")]
async fn try_compares_writes_and_gives_each_run_the_limit_of_a_node() {
    let shop = Shop::start().await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("function.yaml");
    let released = format!("name: shop\n{}", shop.settings());
    std::fs::write(&file, format!("{released}format: auto\n")).unwrap();
    std::fs::write(folder.path().join("shop.wasm"), wat::parse_str(CODE).unwrap()).unwrap();
    let iono = Iono::new(folder.path().join("home")).unwrap();
    let input = shop.input(10, "tea");
    let command = ["fn", "try", "--dir", folder.path().to_str().unwrap(), "--hex", &input];

    let limited = iono.output(&[&command[..], &["--json"]].concat()).await.unwrap();
    assert!(!limited.status.success(), "{limited:?}");
    let limited: Value = serde_json::from_slice(&limited.stdout).unwrap();
    for run in 0..4 {
        assert_eq!(limited["runs"][run]["requests"], 11, "{limited:#}");
        assert!(
            limited["runs"][run]["error"].as_str().unwrap().starts_with("outbound_limit: "),
            "{limited:#}"
        );
    }

    let raised = iono.json(&[&command[..], &["--requests-per-minute", "600"]].concat()).await.unwrap();
    let expected =
        json!([{"target": "POST 127.0.0.1", "by_run": [1, 1, 1, 1], "applied": 1, "warning": null}]);
    assert_eq!(raised["writes"], expected, "{raised:#}");
    assert_eq!(shop.orders(), ["tea"]);

    // The function of an earlier file may be old enough to have no such limit.
    std::fs::write(&file, released).unwrap();
    let warned = iono.output(&command).await.unwrap();
    let said = String::from_utf8_lossy(&warned.stderr);
    assert!(warned.status.success() && said.contains("a new function may make 10 a minute"), "{warned:?}");
}
