//! SeaweedFS and Garage on loopback, each with three replicas and synced writes. Each has a plain port, and one with TLS.

use std::path::{Path, PathBuf};
use std::time::Duration;

use alloy::hex;
use anyhow::{Context as _, Result};
use iono_testkit::{Daemon, eventually, free_port};
use tokio::net::TcpStream;
use tokio::process::Command;

use super::bucket::{Bucket, REGION};
use super::programs::{output, program};

const WAIT: Duration = Duration::from_secs(120);
/// The file in a peer's folder that has its certificate and key.
const CERTIFICATE: &str = "certificate.pem";

/// Runs until it is dropped.
pub(super) struct Peer {
    pub(super) plain: Bucket,
    pub(super) encrypted: Bucket,
    daemons: Vec<Daemon>,
}

impl Peer {
    pub(super) fn process_ids(&self) -> Vec<u32> {
        self.daemons.iter().filter_map(Daemon::pid).collect()
    }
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
    let certificate = write_certificate(dir)?;
    let tls_port = free_port()?;
    let tls = format!("-port.https={tls_port} -cert.file=../{CERTIFICATE} -key.file=../{CERTIFICATE}");
    let options = format!("-filer=127.0.0.1:{}.{} -port.iceberg=0 {tls}", filer[0], filer[1]);
    start("s3", [s3, free_port()?], &options).await?;
    let plain = Bucket::create(&format!("http://127.0.0.1:{s3}"), &access_key, &secret_key).await?;
    let encrypted = plain.encrypted(tls_port, &certificate).await?;
    Ok(Peer { plain, encrypted, daemons })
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
    let plain = Bucket::create(&format!("http://127.0.0.1:{}", ports[0]), &access_key, &secret_key).await?;
    let certificate = write_certificate(dir)?;
    let tls_port = free_port()?;
    daemons.push(start_tls_proxy(dir, tls_port, ports[0]).await?);
    let encrypted = plain.encrypted(tls_port, &certificate).await?;
    Ok(Peer { plain, encrypted, daemons })
}

/// Garage's S3 port has no TLS. HAProxy adds it, and passes the bytes on without parsing them.
async fn start_tls_proxy(dir: &Path, tls_port: u16, plain_port: u16) -> Result<Daemon> {
    let config = format!(
        "global
           maxconn 256
         listen s3
           mode tcp
           timeout client 60s
           timeout server 60s
           timeout connect 5s
           bind 127.0.0.1:{tls_port} ssl crt {CERTIFICATE}
           server one 127.0.0.1:{plain_port}\n"
    );
    std::fs::write(dir.join("haproxy.cfg"), config)?;
    let proxy = Daemon::launch("haproxy").args(["-f", "haproxy.cfg"]).current_dir(dir).start()?;
    listening(&proxy, tls_port).await?;
    Ok(proxy)
}

fn write_certificate(dir: &Path) -> Result<PathBuf> {
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()])?;
    let path = dir.join(CERTIFICATE);
    std::fs::write(&path, made.cert.pem() + &made.signing_key.serialize_pem())?;
    Ok(path)
}

/// An access key and a secret key, in the form that Garage demands.
fn credentials() -> (String, String) {
    (format!("GK{}", hex::encode(rand::random::<[u8; 12]>())), hex::encode(rand::random::<[u8; 32]>()))
}

async fn listening(daemon: &Daemon, port: u16) -> Result<()> {
    let connect = async || TcpStream::connect(("127.0.0.1", port)).await.ok();
    eventually("the start of a peer", WAIT, connect).await.map(drop).with_context(|| daemon.logs())
}
