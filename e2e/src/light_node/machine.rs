//! A machine behind a NAT router, with its own Docker engine and light node.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use iono_testkit::lab::{Lab, Link};
use iono_testkit::{Daemon, Program, Proxy, Settings, Setup, binary, eventually};
use tokio::process::Command;

use crate::{Network, examples};

/// Longest time that one step may take.
const TEST_TIMEOUT: Duration = Duration::from_secs(90);
/// The light node's address behind its router, and its telemetry port, which only its own network can reach.
pub(super) const LIGHT_NODE_ADDRESS: (&str, u16) = ("192.168.77.2", 9_184);
/// Removes all containers of the engine at `$0`.
const REMOVE_CONTAINERS: &str = "docker -H \"$0\" ps -aq | xargs -r docker -H \"$0\" rm -f";

/// A machine behind a NAT router, with its own Docker engine and light node.
pub struct LightNode {
    fizz: Option<Daemon>,
    docker: Daemon,
    /// Simulated network: the cable and the router.
    pub lab: Lab,
    /// Proxy to the chain's RPC, at an address that the machine can reach.
    pub chain: Proxy,
    /// Address of the host in the simulated network.
    pub host: IpAddr,
    /// Folder of its configuration and data.
    pub dir: PathBuf,
    rpc: String,
}

impl Drop for LightNode {
    fn drop(&mut self) {
        // Needed when a test fails: containers outlive an engine that is killed.
        let _ = std::process::Command::new("sh")
            .args(["-c", REMOVE_CONTAINERS])
            .arg(self.engine_address())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status();
    }
}

impl LightNode {
    /// Builds the simulated network and starts the engine in it, with the image of `examples/hello.yaml`.
    ///
    /// # Errors
    /// Without root, network namespaces or Docker.
    pub async fn start(network: &Network) -> Result<Self> {
        let dir = network.dir().join("light");
        std::fs::create_dir_all(&dir)?;
        let lab = Lab::new(Link { round_trip: Duration::from_millis(30), loss: 0.001, seed: 5 })?;
        let host = lab.uplink()?;
        let port =
            network.anvil.url().rsplit(':').next().and_then(|port| port.trim_matches('/').parse().ok());
        let chain = Proxy::at(host, port.context("the chain's RPC has no port")?).await?;
        let rpc = format!("http://{host}:{}", chain.port());
        let docker = start_engine(&lab, &dir)?;
        let light = Self { fizz: None, docker, lab, chain, host, dir, rpc };
        light.until_engine_ready().await?;
        light.load(examples::HELLO_IMAGE).await?;
        Ok(light)
    }

    async fn until_engine_ready(&self) -> Result<()> {
        let answers = || async { self.docker(&["version"]).await.ok() };
        let started = eventually("the light node's Docker engine", TEST_TIMEOUT, answers).await;
        started.with_context(|| self.docker.logs()).map(drop)
    }

    /// Restarts the engine, which ends its containers.
    ///
    /// # Errors
    /// When the engine does not start again.
    pub async fn restart_engine(&mut self) -> Result<()> {
        self.docker.terminate(TEST_TIMEOUT).await?;
        self.docker = start_engine(&self.lab, &self.dir)?;
        self.until_engine_ready().await
    }

    fn engine_address(&self) -> String {
        format!("unix://{}", socket_path(&self.dir))
    }

    /// Runs a `docker` command against its engine.
    ///
    /// # Errors
    /// With the error message when the command fails.
    pub async fn docker(&self, args: &[&str]) -> Result<String> {
        let output = Command::new("docker").arg("-H").arg(self.engine_address()).args(args).output().await?;
        ensure!(output.status.success(), "docker: {}", String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    }

    /// Copies an image from this machine's engine to the light node's.
    ///
    /// # Errors
    /// When either engine fails.
    pub async fn load(&self, image: &str) -> Result<()> {
        let copy = "docker save \"$1\" | docker -H \"$0\" load";
        let output =
            Command::new("sh").args(["-c", copy]).arg(self.engine_address()).arg(image).output().await?;
        ensure!(output.status.success(), "cannot copy {image}: {}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    /// Writes the configuration of `fizz`: gateway port, provider id and light node id.
    pub(super) fn configure(&self, network: &Network, tunnel: u16, provider: u32, fizz: u32) -> Result<()> {
        let dir = self.dir.display();
        let text = format!(
            r#"data_dir = "{dir}/data"
[gateway]
address = "{host}:{tunnel}"
provider = {provider}
fizz = {fizz}
[chain]
rpc = ["{rpc}"]
address_book = "{book}"
[runtime]
docker = "{socket}"
addresses = "10.203.0.0/16"
storage_path = "{dir}"
[offer]
cpu = "1"
memory = "1Gi"
storage = "10Gi"
[prices]
cpu = 0.02
memory = 0.004
[telemetry]
listen = "0.0.0.0:{port}"
"#,
            host = self.host,
            rpc = self.rpc,
            book = network.book_path.display(),
            socket = socket_path(&self.dir),
            port = LIGHT_NODE_ADDRESS.1,
        );
        Settings::new(Program::Fizz, Setup::Network)?.with(&text)?.write(&self.config())
    }

    fn config(&self) -> PathBuf {
        self.dir.join("fizz.toml")
    }

    /// The pin of its TLS key.
    pub(super) async fn pin(&self) -> Result<String> {
        let mut command = Command::new(binary("fizz")?);
        let output = command.arg("--config").arg(self.config()).arg("pin").output().await?;
        ensure!(output.status.success(), "fizz pin: {}", String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    }

    /// Starts `fizz` behind the router and waits until it is ready.
    pub(super) async fn run(&mut self) -> Result<()> {
        let launch = Daemon::launch("nsenter")
            .arg(namespace_option(&self.lab))
            .arg(binary("fizz")?)
            .arg("--config")
            .arg(self.config())
            .arg("run");
        self.fizz = Some(launch.start()?);
        let ready = || async { self.is_ready_from_inside().await.then_some(()) };
        let ready = eventually("the light node to be ready", TEST_TIMEOUT, ready).await;
        ready.with_context(|| self.fizz.as_ref().map(Daemon::logs).unwrap_or_default())
    }

    /// Whether the light node is ready, as seen from its own network.
    pub(super) async fn is_ready_from_inside(&self) -> bool {
        responds_in(self.lab.client().name(), "/readyz").await
    }

    /// Whether its telemetry port can be reached from the other side of the router.
    pub(super) async fn is_ready_from_outside(&self) -> Result<bool> {
        // With a route to the private network, so that only the router can keep the request out.
        let gateway = self.lab.gateway();
        let route = ["route", "replace", "192.168.77.0/24", "via", "10.77.0.2"];
        ensure!(gateway.command("ip").args(route).status()?.success(), "no route to the router");
        Ok(responds_in(gateway.name(), "/readyz").await)
    }

    /// Stops the light node and its engine.
    ///
    /// # Errors
    /// When one does not stop.
    pub async fn stop(mut self) -> Result<()> {
        if let Some(fizz) = &mut self.fizz {
            fizz.terminate(TEST_TIMEOUT).await?;
        }
        self.docker.terminate(TEST_TIMEOUT).await?;
        Ok(())
    }

    /// The log of `fizz`.
    #[must_use]
    pub fn logs(&self) -> String {
        self.fizz.as_ref().map(Daemon::logs).unwrap_or_default()
    }
}

/// Starts the Docker engine with all its files below `dir`.
fn start_engine(lab: &Lab, dir: &Path) -> Result<Daemon> {
    let name = |name: &str| dir.join(name).display().to_string();
    Daemon::launch("nsenter")
        .args([&namespace_option(lab), "dockerd", "--host"])
        .arg(format!("unix://{}", socket_path(dir)))
        .args(["--data-root", &name("docker"), "--exec-root", &name("exec"), "--pidfile", &name("pid")])
        .start()
}

fn socket_path(dir: &Path) -> String {
    dir.join("docker.sock").display().to_string()
}

/// Option with which `nsenter` starts a program behind the router. `ip netns exec` would hide the cgroups from it.
fn namespace_option(lab: &Lab) -> String {
    format!("--net=/run/netns/{}", lab.client().name())
}

/// Whether the light node's telemetry port answers a GET with 200, as seen from a network namespace.
async fn responds_in(namespace: &str, path: &str) -> bool {
    let (host, port) = LIGHT_NODE_ADDRESS;
    let url = format!("http://{host}:{port}{path}");
    let args = ["netns", "exec", namespace, "curl", "--silent", "--fail", "--max-time", "2", &url];
    let output = Command::new("ip").args(args).output().await;
    output.is_ok_and(|output| output.status.success())
}
