//! SeaweedFS and Garage on loopback, each with three replicas and synced writes.

use std::path::Path;
use std::time::Duration;

use alloy::hex;
use anyhow::{Context as _, Result};
use iono_testkit::{Daemon, eventually, free_port};
use tokio::net::TcpStream;
use tokio::process::Command;

use super::bucket::{Bucket, REGION};
use super::programs::{output, program};

const WAIT: Duration = Duration::from_secs(120);

/// Runs until it is dropped.
pub(super) struct Peer {
    pub(super) bucket: Bucket,
    _daemons: Vec<Daemon>,
}

/// A master, three volume servers, a filer and an S3 server.
pub(super) async fn seaweed(dir: &Path) -> Result<Peer> {
    std::fs::create_dir(dir)?;
    // Version 4.18 passes its `fsync` setting neither to uploads by S3 nor to replicas. With this attribute, which files
    // inherit, the file system syncs each write.
    output(Command::new("chattr").arg("+S").arg(dir)).await?;
    let (access_key, secret_key) = credentials();
    let (mut daemons, master, s3) = (Vec::new(), [free_port()?, free_port()?], free_port()?);
    let mut start = async |role: &str, [port, grpc]: [u16; 2], options: &str| {
        let folder = dir.join(port.to_string());
        std::fs::create_dir(&folder)?;
        let ip = if role == "s3" { "ip.bind" } else { "ip" };
        let options = format!("-logtostderr {role} -{ip}=127.0.0.1 -port={port} -port.grpc={grpc} {options}");
        let launch = Daemon::launch(program("weed")?).args(options.split(' ')).current_dir(folder);
        let daemon =
            launch.env("AWS_ACCESS_KEY_ID", &access_key).env("AWS_SECRET_ACCESS_KEY", &secret_key).start()?;
        listening(&daemon, port).await?;
        daemons.push(daemon);
        anyhow::Ok(())
    };
    start("master", master, "-mdir=. -peers=none -defaultReplication=002 -telemetry=false").await?;
    let master = format!("-master=127.0.0.1:{}.{}", master[0], master[1]);
    for _ in 0..3 {
        start("volume", [free_port()?, free_port()?], &format!("{master} -dir=. -max=100")).await?;
    }
    let filer = [free_port()?, free_port()?];
    start("filer", filer, &master).await?;
    start("s3", [s3, free_port()?], &format!("-filer=127.0.0.1:{}.{} -port.iceberg=0", filer[0], filer[1]))
        .await?;
    let bucket = Bucket::create(&format!("http://127.0.0.1:{s3}"), &access_key, &secret_key).await?;
    Ok(Peer { bucket, _daemons: daemons })
}

/// Three nodes; the first gets the requests.
pub(super) async fn garage(dir: &Path) -> Result<Peer> {
    let (secret, (access_key, secret_key)) = (hex::encode(rand::random::<[u8; 32]>()), credentials());
    let garage = async |node: usize, args: &[&str]| {
        let mut command = Command::new(program("garage")?);
        command.current_dir(dir.join(node.to_string())).env("GARAGE_RPC_SECRET", &secret);
        output(command.args(["-c", "garage.toml"]).args(args)).await
    };
    let (mut daemons, ports) = (Vec::new(), [free_port()?, free_port()?, free_port()?]);
    for (node, s3) in ports.into_iter().enumerate() {
        let (folder, rpc) = (dir.join(node.to_string()), free_port()?);
        std::fs::create_dir_all(&folder)?;
        let settings = format!(
            "metadata_dir = 'meta'\ndata_dir = 'data'\nreplication_factor = 3\nmetadata_fsync = true\ndata_fsync = true\n\
             rpc_bind_addr = '127.0.0.1:{rpc}'\nrpc_public_addr = '127.0.0.1:{rpc}'\n\
             [s3_api]\napi_bind_addr = '127.0.0.1:{s3}'\ns3_region = '{REGION}'\n"
        );
        std::fs::write(folder.join("garage.toml"), settings)?;
        let launch =
            Daemon::launch(program("garage")?).args(["-c", "garage.toml", "server"]).current_dir(folder);
        let daemon = launch.env("GARAGE_RPC_SECRET", &secret).env("RUST_LOG", "warn").start()?;
        listening(&daemon, rpc).await?;
        listening(&daemon, s3).await?;
        daemons.push(daemon);
        let id = garage(node, &["node", "id", "--quiet"]).await?;
        if node > 0 {
            garage(0, &["node", "connect", &id]).await?;
        }
        let id = id.split('@').next().unwrap_or_default();
        garage(0, &["layout", "assign", id, "--zone", &format!("zone-{node}"), "--capacity", "100G"]).await?;
    }
    garage(0, &["layout", "apply", "--version", "1"]).await?;
    garage(0, &["key", "import", "--yes", &access_key, &secret_key]).await?;
    garage(0, &["key", "allow", "--create-bucket", &access_key]).await?;
    let bucket = Bucket::create(&format!("http://127.0.0.1:{}", ports[0]), &access_key, &secret_key).await?;
    Ok(Peer { bucket, _daemons: daemons })
}

/// An access key and a secret key, in the form that Garage demands.
fn credentials() -> (String, String) {
    (format!("GK{}", hex::encode(rand::random::<[u8; 12]>())), hex::encode(rand::random::<[u8; 32]>()))
}

async fn listening(daemon: &Daemon, port: u16) -> Result<()> {
    let connect = async || TcpStream::connect(("127.0.0.1", port)).await.ok();
    eventually("the start of a peer", WAIT, connect).await.map(drop).with_context(|| daemon.logs())
}
