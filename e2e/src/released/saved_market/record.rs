//! Makes the market of a release: the present programs deploy it, serve two leases, close an era and stop.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use iono_testkit::{Anvil, Daemon, Devnet, binary, free_port};

use super::{Contents, LEASES, READY_TIMEOUT, allow_any_clock_skew, era, save};
use crate::TestProvider;
use crate::cli::number;
use crate::engine::Engine;
use crate::light_node::join_subnet;
use crate::{Network, ProviderPlan, examples, hello};

/// Timestamp of the first block. It is long past, since permits and quotes that a later machine makes must not
/// have expired by the chain's clock.
const GENESIS: u64 = 1_700_000_000;
/// The light node's id.
const FIZZ: u32 = 1;

/// Makes a market with running leases, and saves it.
///
/// # Errors
/// When a step fails.
pub async fn record(file: &Path) -> Result<()> {
    let anvil = Anvil::started_at(GENESIS).await?;
    let devnet = Devnet::deployed_on(anvil, &[]).await?;
    devnet.start_mining().await?;
    let mut network = Network::from_devnet(devnet)?;
    hello::build(Engine::Docker).await?;
    let operator = operator_config(&network).await?;
    let key = network.fresh_key();
    let mut matchmaker = network.matchmaker_with("matchmaker", key, &operator).await?;
    let tunnel = free_port()?;
    let subnet = format!(
        "[subnet]\nlisten = \"127.0.0.1:{tunnel}\"\nlends = {{ cpu = \"1\", memory = \"1Gi\", storage = \"10Gi\" }}\n"
    );
    // Capacity that no lease holds earns in the era, and the leases count as a whole unit of 4 GiB.
    let plan = ProviderPlan { extra: subnet, memory: "6Gi".to_owned(), ..ProviderPlan::new("provider") };
    let mut provider = network.provider(plan).await?;
    allow_any_clock_skew(&provider)?;
    provider.run().await?;
    let tenant = network.tenant("tenant").await?;
    for (lease, nonce) in LEASES {
        let mut changes = vec![("hello-ionosphere", nonce)];
        let mut light = None;
        if lease == 2 {
            light = Some(start_light_node(&network, &provider, tunnel).await?);
            changes.push(("mode: provider", "mode: fizz"));
        }
        let manifest = examples::adapt(network.dir(), "hello", nonce, &changes)?;
        // The leases outlast the era.
        let deploy = ["deploy", &manifest, "--token", "1", "--max-rate", "0.1", "--duration", "72h"];
        let deployed = tenant.json(&deploy).await?;
        ensure!(number(&deployed, "/lease")? == lease, "{deployed}");
        // Stops the gateway first: it would pause the lease of a light node that disconnects.
        if let Some(mut light) = light {
            provider.daemon()?.terminate(READY_TIMEOUT).await?;
            light.terminate(READY_TIMEOUT).await?;
        }
    }
    matchmaker.daemon.terminate(READY_TIMEOUT).await?;
    let (net, unclaimed) = era::close_one(network, provider.id).await?;

    let contents = Contents {
        anvil: &net.anvil,
        book: &net.book,
        dir: net.dir(),
        provider: &provider,
        sealed_manifests: 1,
        fizz: Some(FIZZ),
        unclaimed,
    };
    save(contents, file).await
}

/// Registers an operator's key without entering the set, and gives the matchmaker's configuration for it.
async fn operator_config(network: &Network) -> Result<String> {
    let owner = network.user("operator", None).await?;
    owner.json(&["faucet", "--token", "SPON", "--amount", "10000"]).await?;
    let key = network.dir().join("operator/bls.json").display().to_string();
    let listen = format!("127.0.0.1:{}", free_port()?);
    owner.json(&["operator", "key", "--out", &key]).await?;
    let register = ["operator", "register", "--bls-key", &key, "--endpoint", &format!("http://{listen}")];
    let number = number(&owner.json(&register).await?, "/operator")?.to_string();
    owner.json(&["operator", "stake", &number, "10000"]).await?;
    let passphrase = key.replace(".json", ".passphrase");
    Ok(format!("[operator]\nkey = \"{key}\"\npassphrase_file = \"{passphrase}\"\nlisten = \"{listen}\"\n"))
}

/// Starts a light node of the provider on the same engine.
async fn start_light_node(network: &Network, gateway: &TestProvider, tunnel: u16) -> Result<Daemon> {
    let dir = network.dir().join("light");
    fs::create_dir_all(&dir)?;
    let (health, config) = (free_port()?, dir.join("fizz.toml"));
    let text = format!(
        r#"data_dir = "{dir}/data"
[gateway]
address = "127.0.0.1:{tunnel}"
provider = {provider}
fizz = {FIZZ}
[chain]
rpc = ["{rpc}"]
address_book = "{book}"
poll_ms = 200
[listen]
ports = "39000-39049"
[runtime]
addresses = "10.204.0.0/16"
disk_floor = "100Mi"
[reserve]
cpu = "0.05"
memory = "256Mi"
storage = "1Gi"
[offer]
cpu = "1"
memory = "1Gi"
storage = "10Gi"
[prices]
cpu = 0.02
memory = 0.004
[prices.storage]
hdd = 0.0001
ssd = 0.0001
nvme = 0.0001
[bidding]
max_clock_skew = "36500d"
[telemetry]
listen = "127.0.0.1:{health}"
"#,
        dir = dir.display(),
        provider = gateway.id,
        rpc = network.rpc,
        book = network.book_path.display(),
    );
    fs::write(&config, text)?;
    let mut pin = tokio::process::Command::new(binary("fizz")?);
    let pin = pin.arg("--config").arg(&config).arg("pin").output().await?;
    ensure!(pin.status.success(), "fizz pin: {}", String::from_utf8_lossy(&pin.stderr));
    let fizz = join_subnet(network, gateway, String::from_utf8_lossy(&pin.stdout).trim()).await?;
    ensure!(fizz == FIZZ, "the only light node has number {fizz}");
    let mut daemon = Daemon::launch(binary("fizz")?).arg("--config").arg(&config).arg("run").start()?;
    daemon.ready(&format!("http://127.0.0.1:{health}/readyz"), READY_TIMEOUT).await?;
    Ok(daemon)
}
