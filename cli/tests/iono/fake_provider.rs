//! A provider inside the test process, with real registration, bids, confirmations, TLS and lease API. Its
//! containers are an HTTP server and local processes. The real provider runs in the end-to-end tests.

mod lease_api;

use std::collections::HashMap;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use alloy::contract::SolCallBuilder;
use alloy::primitives::aliases::U80;
use alloy::primitives::{Address, B256, U256};
use alloy::providers::{DynProvider, Provider as _, ext::AnvilApi as _};
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolCall;
use async_trait::async_trait;
use iono_bindings::{ILeaseAccess, ILeaseBook, IOrderBook, LeaseWords};
use iono_identity::{Access, Authenticator, Domain, LeaseParty, Rights, ServerIdentity, Unreachable};
use iono_lease_api::*;
use iono_primitives::{GpuModel, LeaseId, LeaseState, OrderId, OrderState, Rate, Resources, WalletId};
use iono_testkit::{Anvil, Devnet, ProviderSetup, words};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;

/// How a step of the provider on the chain ended.
type StepResult = Result<(), Box<dyn std::error::Error + Send + Sync>>;

/// Settings of a fake provider.
#[derive(Clone)]
pub(crate) struct Behaviour {
    /// Bids this rate an hour; `None` bids nothing.
    pub(crate) bid: Option<&'static str>,
    /// Bids nothing for the orders up to this number.
    pub(crate) declined_orders: u64,
    /// Mines the blocks of the bidding after its bid, and resolves the order. So no bid is late on a busy machine.
    pub(crate) matchmaker: bool,
    pub(crate) confirms: bool,
    /// Signs quotes with another key than its hot key.
    pub(crate) forges_quotes: bool,
    /// Answers quotes at this rate an hour.
    pub(crate) quotes: &'static str,
    /// GPUs by model, as discovery names them.
    pub(crate) gpus: &'static [(&'static str, u8)],
    /// Dollars an hour for each GPU model. The list also has prices for a core (0.01), a GiB of memory (0.002) and
    /// of disk (0.0001). If this is empty, no list is published.
    pub(crate) gpu_prices: &'static [(&'static str, &'static str)],
    /// The features of its offer.
    pub(crate) features: &'static [&'static str],
    /// Its features once the market has an order, if they are others.
    pub(crate) later_features: Option<&'static [&'static str]>,
    /// Publishes no free memory once the market has an order, as if another tenant had been faster.
    pub(crate) fills_up: bool,
    /// Takes requests to delete the volumes of an ended lease.
    pub(crate) keeps_volumes: bool,
    /// Dimension and message of its reason for no bid.
    pub(crate) declines: (&'static str, &'static str),
    /// Host name of its registered endpoint; it always listens at 127.0.0.1.
    pub(crate) name: &'static str,
}

impl Default for Behaviour {
    fn default() -> Self {
        Self {
            bid: Some("0.02"),
            declined_orders: 0,
            matchmaker: true,
            confirms: true,
            forges_quotes: false,
            quotes: "0.03",
            gpus: &[],
            gpu_prices: &[],
            features: &[],
            later_features: None,
            fills_up: false,
            keeps_volumes: false,
            declines: ("memory", "memory 3 GiB short on the only node"),
            name: "127.0.0.1",
        }
    }
}

/// Resources with these GPUs, as a provider registers them: with several models, none is named.
pub(crate) fn machine(gpus: &[(&str, u8)]) -> Resources {
    Resources {
        cpu: 16_000,
        memory: 65_536,
        storage: 1 << 20,
        gpus: gpus.iter().map(|(_, count)| count).sum(),
        gpu_model: if let [(model, _)] = gpus { model.parse().unwrap() } else { GpuModel::ANY },
        ..Resources::default()
    }
}

/// State of the fake provider, from which the lease API answers.
struct ProviderState {
    anvil_url: String,
    book: iono_bindings::AddressBook,
    hot: PrivateKeySigner,
    behaviour: Behaviour,
    rpc: DynProvider,
    manifests: Mutex<HashMap<LeaseId, SaltedManifest>>,
    /// Only then does it say that a lease without a manifest is paused.
    has_lost_manifests: AtomicBool,
    /// Whether a tenant has asked it to delete the volumes of an ended lease.
    has_deleted_volumes: AtomicBool,
    /// Number of status answers that will call a running lease closed.
    false_closes: AtomicU32,
    /// Port of the HTTP server that replaces all containers.
    http_port: u16,
    files: PathBuf,
    changes: watch::Sender<u64>,
}

pub(crate) struct FakeProvider {
    pub(crate) id: u32,
    /// Where its lease API listens.
    pub(crate) port: u16,
    pub(crate) files: tempfile::TempDir,
    state: Arc<ProviderState>,
}

impl FakeProvider {
    /// Registers and stakes, starts the lease API, and bids in the background. The chain has to mine a block for
    /// every transaction.
    pub(crate) async fn start(devnet: &Devnet, keys: usize, behaviour: Behaviour) -> Self {
        let (owner, hot) = (devnet.anvil.key(keys), devnet.anvil.key(keys + 1));
        let files = tempfile::tempdir().unwrap();
        let identity = ServerIdentity::load_or_create(&files.path().join("server.pem")).unwrap();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let endpoint = format!("{}:{port}", behaviour.name);
        let setup = ProviderSetup {
            pin: identity.pin().0,
            endpoint,
            capacity: machine(behaviour.gpus),
            ..ProviderSetup::new(owner, hot.clone())
        };
        let id = devnet.provider(&setup).await.unwrap().0;
        std::fs::create_dir(files.path().join("data")).unwrap();
        let state = Arc::new(ProviderState {
            anvil_url: devnet.anvil.url(),
            book: devnet.book.clone(),
            hot,
            behaviour,
            rpc: devnet.anvil.provider().clone(),
            manifests: Mutex::default(),
            has_lost_manifests: AtomicBool::new(false),
            has_deleted_volumes: AtomicBool::new(false),
            false_closes: AtomicU32::new(0),
            http_port: start_http_server().await,
            files: files.path().join("data"),
            changes: watch::channel(0).0,
        });
        let domain = Domain { chain_id: devnet.book.chain_id, lease_access: devnet.book.lease_access };
        let api = LeaseApi {
            service: state.clone(),
            challenges: None,
            authenticator: Authenticator::new(domain, state.clone()),
            audit: Arc::new(LogAudit),
            limits: Limits::default(),
            light_nodes: None,
        };
        let server = Server::start(listener, &identity, api).unwrap();
        // Runs until the test ends.
        std::mem::forget(server);
        tokio::spawn(state.clone().run_loop(id, devnet.anvil.signing(&state.hot)));
        Self { id, port, files, state }
    }

    /// Deletes all manifests, as if the disk had failed.
    pub(crate) fn lose_manifests(&self) {
        self.state.manifests.lock().unwrap().clear();
        self.state.has_lost_manifests.store(true, Ordering::Relaxed);
    }

    /// The next status answers say that the lease is closed, whatever the chain says.
    pub(crate) fn claim_closed(&self, answers: u32) {
        self.state.false_closes.store(answers, Ordering::Relaxed);
    }

    pub(crate) fn has_manifest(&self, lease: u64) -> bool {
        self.state.manifests.lock().unwrap().contains_key(&LeaseId(lease))
    }

    pub(crate) fn has_deleted_volumes(&self) -> bool {
        self.state.has_deleted_volumes.load(Ordering::Relaxed)
    }

    /// Pauses a lease, as a provider does when it lost manifest and workload. It resumes once it has a manifest.
    pub(crate) async fn pause(&self, devnet: &Devnet, lease: u64) {
        let since = U256::from(devnet.anvil.now().await.unwrap());
        let call = ILeaseBook::pauseCall { lease: U256::from(lease), since };
        devnet.send(&self.state.hot, devnet.book.lease_book, call).await.unwrap();
    }

    /// Accepts a direct order.
    pub(crate) async fn accept(&self, devnet: &Devnet, order: u64) {
        let words = words::order(&self.state.rpc, &devnet.book, OrderId(order)).await.unwrap();
        let [word0, _] = words.packed();
        let rate = U80::from(words.max_rate);
        let call = IOrderBook::acceptCall { order: U256::from(order), word0, rate, fizz: 0 };
        devnet.send(&self.state.hot, devnet.book.order_book, call).await.unwrap();
    }

    /// The address of its hot key, which resolves orders and earns the match fees.
    pub(crate) fn hot_key(&self) -> Address {
        self.state.hot.address()
    }
}

impl ProviderState {
    async fn features(&self) -> &'static [&'static str] {
        let Some(later) = self.behaviour.later_features else { return self.behaviour.features };
        if self.has_orders().await { later } else { self.behaviour.features }
    }

    async fn has_orders(&self) -> bool {
        let orders = IOrderBook::new(self.book.order_book, &self.rpc).orderCount().call().await.unwrap();
        !orders.is_zero()
    }

    /// Acts on every order until the test ends. A step that fails is repeated, as a real provider's is: another party's
    /// transaction may have come between its reading and its sending.
    #[expect(clippy::print_stderr, reason = "the output of a failed test shows why the provider did not act")]
    async fn run_loop(self: Arc<Self>, id: u32, signing: DynProvider) {
        let orders = IOrderBook::new(self.book.order_book, &signing);
        loop {
            tokio::time::sleep(Duration::from_millis(100)).await;
            let Ok(count) = orders.orderCount().call().await else { continue };
            for order in (1..=count.to::<u64>()).map(OrderId) {
                if let Err(error) = self.act_on(order, id, &signing).await {
                    eprintln!("provider {id} failed to act on order {order}: {error}");
                }
            }
        }
    }

    /// Bids for an open order and resolves it, or serves its lease.
    async fn act_on(&self, order: OrderId, id: u32, signing: &DynProvider) -> StepResult {
        let words = words::order(&self.rpc, &self.book, order).await?;
        if words.order_state() != Some(OrderState::Open) {
            return self.serve(order.into(), id, signing).await;
        }
        let orders = IOrderBook::new(self.book.order_book, signing);
        if let Some(rate) = self.behaviour.bid
            && order.0 > self.behaviour.declined_orders
            && words.occupancy == 0
        {
            let rate = U80::from(Rate::from_hourly(rate)?.0);
            send(orders.placeBid(order.into(), rate, 0)).await?;
        }
        if self.behaviour.matchmaker {
            while self.rpc.get_block_number().await? <= words.close_block {
                self.rpc.evm_mine(None).await?;
            }
            send(orders.resolve(order.into())).await?;
        }
        Ok(())
    }

    /// Confirms a lease that it has won, and resumes a paused one once it has the manifest.
    async fn serve(&self, lease: LeaseId, id: u32, signing: &DynProvider) -> StepResult {
        let words = words::lease(&self.rpc, &self.book, lease).await?;
        if words.provider != id {
            return Ok(());
        }
        let leases = ILeaseBook::new(self.book.lease_book, signing);
        match words.lease_state() {
            Some(LeaseState::Pending) if self.behaviour.confirms => {
                send(leases.confirm(lease.into())).await?;
                self.changes.send_modify(|n| *n += 1);
            }
            Some(LeaseState::Paused) if self.manifest(lease).is_some() => {
                send(leases.resume(lease.into())).await?;
            }
            _ => {}
        }
        Ok(())
    }

    async fn lease_words(&self, lease: u64) -> LeaseWords {
        words::lease(&self.rpc, &self.book, LeaseId(lease)).await.unwrap()
    }

    fn manifest(&self, lease: LeaseId) -> Option<SaltedManifest> {
        self.manifests.lock().unwrap().get(&lease).cloned()
    }
}

/// Sends a transaction and waits for its block.
async fn send(call: SolCallBuilder<&&DynProvider, impl SolCall>) -> StepResult {
    let receipt = call.send_sync().await?;
    if receipt.status() { Ok(()) } else { Err("the transaction reverted".into()) }
}

/// An HTTP server that says hello.
async fn start_http_server() -> u16 {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((mut socket, _)) = listener.accept().await {
            tokio::spawn(async move {
                let _ = socket.read(&mut [0; 2_048]).await;
                let _ = socket
                    .write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 6\r\nconnection: close\r\n\r\nhello\n")
                    .await;
            });
        }
    });
    port
}

#[async_trait]
impl Access for ProviderState {
    async fn rights(&self, wallet: WalletId, account: Address) -> Result<Rights, Unreachable> {
        let access = ILeaseAccess::new(self.book.lease_access, &self.rpc);
        let found = access
            .access(U256::from(wallet.0), account)
            .call()
            .await
            .map_err(|e| Unreachable(e.to_string()))?;
        Ok(Rights { read: found.read, write: found.write, nonce: found.nonce.to() })
    }

    async fn lease(&self, lease: LeaseId) -> Result<Option<LeaseParty>, Unreachable> {
        let words = self.lease_words(lease.0).await;
        let state = words.lease_state();
        let known = !matches!(state, None | Some(LeaseState::None));
        Ok(known
            .then(|| LeaseParty { wallet: WalletId(words.wallet), open: state != Some(LeaseState::Closed) }))
    }

    async fn is_valid_signature(&self, _: Address, _: B256, _: &[u8]) -> Result<bool, Unreachable> {
        Ok(false)
    }

    fn changes(&self) -> watch::Receiver<u64> {
        self.changes.subscribe()
    }
}

/// Compiles a contract with the repository's compiler and deploys it.
pub(crate) async fn compile_and_deploy(anvil: &Anvil, source: &str, name: &str) -> Address {
    use std::io::Write;
    let input = serde_json::json!({
        "language": "Solidity",
        "sources": { "a.sol": { "content": source } },
        "settings": { "outputSelection": { "*": { "*": ["evm.bytecode.object"] } } },
    });
    let mut child = std::process::Command::new(crate::person::repository("tools/solc"))
        .arg("--standard-json")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(input.to_string().as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    let output: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    let code = output["contracts"]["a.sol"][name]["evm"]["bytecode"]["object"].as_str();
    let code = code.unwrap_or_else(|| panic!("{name} does not compile: {}", output["errors"]));
    let request = alloy::rpc::types::TransactionRequest::default();
    let request =
        alloy::network::TransactionBuilder::with_deploy_code(request, alloy::hex::decode(code).unwrap());
    let provider = anvil.signing(&anvil.key(0));
    let pending = provider.send_transaction(request).await.unwrap();
    pending.get_receipt().await.unwrap().contract_address.unwrap()
}
