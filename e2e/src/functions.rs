//! A market whose providers run functions, with a server of prices that they may reach.

pub mod consumer;
mod gas;
pub mod scenario;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use alloy::primitives::B256;
use alloy::signers::local::PrivateKeySigner;
use anyhow::{Context as _, Result};
use iono_testkit::deviations::FUNCTIONS_NATIVE_PRICE;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::cli::text;
use crate::network::path;
use crate::{Iono, Matchmaker, Network, ProviderPlan, TestProvider, stub_image};

/// What the server says of every symbol.
pub const PRICE: u64 = 314_159;
/// The image of `e2e/images/function`.
pub const IMAGE: &str = "ionosphere/function:test";

/// A small function in WebAssembly that greets its input.
///
/// # Errors
/// When this crate was built without an assembler.
pub fn hello_wasm() -> Result<Vec<u8>> {
    cfg_select! {
        feature = "wat" => Ok(wat::parse_str(include_str!("../images/function/hello.wat"))?),
        _ => anyhow::bail!("this program was built without an assembler; add `wat` to `tools/build`"),
    }
}

/// The daemons, and a user with 1,000 test dollars.
pub struct FunctionNetwork {
    /// The providers, with the ids from 1 on.
    pub providers: Vec<TestProvider>,
    /// Resolves the orders.
    pub matchmaker: Matchmaker,
    /// The chain.
    pub network: Network,
    /// Owns the functions.
    pub owner: Iono,
    /// Its key.
    pub key: PrivateKeySigner,
    /// The server of prices.
    pub prices: SocketAddr,
    /// Further lines for the table `[functions]` of each provider.
    provider_settings: String,
    _server: JoinSet<()>,
}

impl FunctionNetwork {
    /// Starts a matchmaker and this number of providers.
    ///
    /// # Errors
    /// When a part does not start.
    pub async fn start(network: Network, providers: usize) -> Result<Self> {
        Self::start_with(network, providers, String::new()).await
    }

    /// The same with providers that ask nothing for gas.
    ///
    /// # Errors
    /// When a part does not start.
    pub async fn start_with_free_gas(network: Network, providers: usize) -> Result<Self> {
        let settings = format!("native_price = {FUNCTIONS_NATIVE_PRICE}\n");
        Self::start_with(network, providers, settings).await
    }

    async fn start_with(mut network: Network, providers: usize, provider_settings: String) -> Result<Self> {
        let (listener, mut server) = (TcpListener::bind("127.0.0.1:0").await?, JoinSet::new());
        let prices = listener.local_addr()?;
        server.spawn(serve_prices(listener));
        let (matchmaker, key) = (network.matchmaker("matchmaker").await?, network.fresh_key());
        let owner = network.user("owner", Some(&key)).await?;
        owner.json(&["faucet", "--amount", "1000"]).await?;
        let mut this = Self {
            providers: Vec::new(),
            matchmaker,
            network,
            owner,
            key,
            prices,
            provider_settings,
            _server: server,
        };
        for _ in 0..providers {
            Box::pin(this.add_provider()).await?;
        }
        Ok(this)
    }

    /// No order may be open meanwhile.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn add_provider(&mut self) -> Result<()> {
        let extra = format!("[functions]\n{}private_hosts = [\"{}\"]", self.provider_settings, self.prices);
        let plan = ProviderPlan::new(&format!("provider-{}", self.providers.len() + 1));
        let plan = ProviderPlan { memory: "6Gi".to_owned(), extra, ..plan };
        self.providers.push(self.network.running_provider(plan).await?);
        Ok(())
    }

    /// Writes a function's folder, with the `format` of a starter.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn project(&self, name: &str, settings: &str, files: &[(&str, &[u8])]) -> Result<PathBuf> {
        let folder = self.network.dir().join("functions").join(name);
        std::fs::create_dir_all(&folder)?;
        std::fs::write(folder.join("function.yaml"), format!("name: {name}\nformat: auto\n{settings}"))?;
        files.iter().try_for_each(|(file, content)| std::fs::write(folder.join(file), content))?;
        Ok(folder)
    }

    /// Deploys a folder with a budget of 60 dollars, its nodes at the providers in their order. Returns the function's id.
    ///
    /// # Errors
    /// With the providers' logs.
    pub async fn deploy(&self, folder: &Path) -> Result<B256> {
        let ids: Vec<String> = self.providers.iter().map(|provider| provider.id.to_string()).collect();
        let deployed = self
            .run(&["fn", "deploy", "--dir", path(folder)?, "--budget", "60", "--providers", &ids.join(",")])
            .await?;
        Ok(text(&deployed, "/id")?.parse()?)
    }

    /// Deploys [`IMAGE`] with further settings. Each node adds its offset to prices; none if there are none.
    ///
    /// # Errors
    /// When the image cannot be built, or as [`FunctionNetwork::deploy`].
    pub async fn deploy_container(&self, name: &str, settings: &str, offsets: &[u32]) -> Result<B256> {
        stub_image::build_program(self.network.engine, "function", IMAGE).await?;
        let (host, texts) = (self.prices.to_string(), offsets.iter().map(u32::to_string).collect::<Vec<_>>());
        let offsets = if texts.is_empty() { String::new() } else { format!("  OFFSET: {texts:?}\n") };
        let own = format!(
            "image: {IMAGE}\nunpinned: true\ncpu: 0.5\nmemory: 32\nhosts: [\"{host}\"]\nsecrets:\n  PRICES: prices\n"
        );
        // Each offset is in a file of that name.
        let files =
            texts.iter().map(|text| (text.as_str(), text.as_bytes())).chain([("prices", host.as_bytes())]);
        self.deploy(&self.project(name, &(own + &offsets + settings), &files.collect::<Vec<_>>())?).await
    }

    /// Runs a command of the owner.
    ///
    /// # Errors
    /// With the providers' logs.
    pub async fn run(&self, args: &[&str]) -> Result<Value> {
        self.owner.json(args).await.with_context(|| self.logs())
    }

    /// The last lines of each provider.
    #[must_use]
    pub fn logs(&self) -> String {
        let last = |provider: &TestProvider| {
            let log = provider.log();
            let lines: Vec<&str> = log.lines().filter(|line| !line.contains(" audit: ")).collect();
            format!("{}:\n{}\n", provider.plan.name, lines[lines.len().saturating_sub(15)..].join("\n"))
        };
        self.providers.iter().map(last).collect()
    }
}

/// A plain number, except at the path of Coinbase's API that `docs/start/contract.md` asks.
fn price_for(request_line: &str) -> String {
    if !request_line.contains("/v2/prices/ETH-USD/spot ") {
        return PRICE.to_string();
    }
    let amount = format!("{PRICE}.25");
    serde_json::json!({"data": {"amount": amount, "base": "ETH", "currency": "USD"}}).to_string()
}

async fn serve_prices(listener: TcpListener) {
    while let Ok((stream, _)) = listener.accept().await {
        tokio::spawn(async move {
            let mut stream = BufReader::new(stream);
            let mut request_line = String::new();
            stream.read_line(&mut request_line).await?;
            let price = price_for(&request_line);
            let mut line = String::new();
            while stream.read_line(&mut line).await? > 2 {
                line.clear();
            }
            let answer = format!(
                "HTTP/1.1 200 OK\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{price}",
                price.len()
            );
            stream.write_all(answer.as_bytes()).await
        });
    }
}
