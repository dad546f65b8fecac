//! Drives the container engine directly, without the market: as the baseline that the market is compared with, and
//! to check that nothing of a lease is left.

mod docker;
mod kubernetes;
#[cfg(feature = "kubernetes")]
mod provider_objects;
#[cfg(not(feature = "kubernetes"))]
mod provider_objects {
    //! [`Engine::from_environment`](super::Engine::from_environment) refuses Kubernetes, so nothing calls these.

    use anyhow::{Result, bail};

    pub(super) fn selector(_: &iono_runtime::Owner) -> String {
        String::new()
    }

    pub(super) fn hello() -> Result<(String, Vec<serde_json::Value>)> {
        bail!("built without Kubernetes")
    }
}

pub use kubernetes::kubeconfig;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use iono_bindings::AddressBook;
use iono_primitives::ProviderId;
use iono_runtime::Owner;
use serde_json::Value;

use crate::examples;

/// Address of the test cluster's DNS server, which runs on the node itself.
const DNS_SERVER: &str = "10.245.0.1";

/// The container engine that runs the leases.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Engine {
    /// The machine's Docker engine.
    #[default]
    Docker,
    /// The cluster of `KUBECONFIG`, or the one that `deploy/testbed/cluster` starts.
    Kubernetes,
}

/// Measurements of a container that was started directly.
#[derive(Debug, Clone)]
pub struct ManualRun {
    /// Time from the first engine call to the first HTTP 200.
    pub seconds: f64,
    /// Limits and rights, as [`Engine::limits`] gives them.
    pub limits: Value,
}

impl Engine {
    /// The engine that the variable `RUNTIME` names; Docker when it is not set.
    ///
    /// # Errors
    /// When `RUNTIME` has another value.
    pub fn from_environment() -> Result<Self> {
        match std::env::var("RUNTIME").unwrap_or_default().as_str() {
            "" | "docker" => Ok(Self::Docker),
            "kubernetes" if cfg!(feature = "kubernetes") => Ok(Self::Kubernetes),
            "kubernetes" => {
                bail!("this was built without Kubernetes; run it with `make demo RUNTIME=kubernetes`")
            }
            other => bail!("RUNTIME is `{other}`; it can be docker or kubernetes"),
        }
    }

    /// The value of `RUNTIME` for this engine.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Docker => "docker",
            Self::Kubernetes => "kubernetes",
        }
    }

    /// Copies an image from the Docker engine to the engine that runs the leases.
    ///
    /// # Errors
    /// When the image cannot be copied.
    pub async fn load(self, image: &str) -> Result<()> {
        match self {
            Self::Docker => Ok(()),
            Self::Kubernetes => kubernetes::load(image).await,
        }
    }

    /// The engine's part of a provider's configuration.
    ///
    /// # Errors
    /// When there is no cluster.
    pub fn settings(self) -> Result<String> {
        match self {
            Self::Docker => Ok(format!(
                "[runtime]\naddresses = \"{}\"\nprivate_registries = [\"127.0.0.1\"]\n",
                docker::random_subnet()
            )),
            Self::Kubernetes => kubernetes::settings(),
        }
    }

    /// The label selector of all objects of a provider.
    #[must_use]
    pub fn owner_selector(self, book: &AddressBook, provider: u32) -> String {
        let registry = book.provider_registry;
        self.selector_of(&Owner { chain_id: book.chain_id, registry, provider: ProviderId(provider) })
    }

    /// The label selector of the containers in which a provider solves challenges. They have the contract of the
    /// challenges in place of the registry.
    #[must_use]
    pub fn solver_selector(self, book: &AddressBook, provider: u32) -> String {
        let registry = book.challenge_manager.unwrap_or_default();
        self.selector_of(&Owner { chain_id: book.chain_id, registry, provider: ProviderId(provider) })
    }

    fn selector_of(self, owner: &Owner) -> String {
        match self {
            Self::Docker => format!("network.ionosphere.owner={owner}"),
            Self::Kubernetes => provider_objects::selector(owner),
        }
    }

    fn lease_selector(self, lease: u64) -> String {
        match self {
            Self::Docker => format!("network.ionosphere.lease={lease}"),
            Self::Kubernetes => format!("network.ionosphere/lease={lease}"),
        }
    }

    /// Runs the image of `examples/hello.yaml` once with a provider's settings, waits until it answers, and
    /// removes it.
    ///
    /// # Errors
    /// When the engine fails or nothing answers in time.
    pub async fn run_manually(self) -> Result<ManualRun> {
        match self {
            Self::Docker => docker::run_manually(examples::HELLO_IMAGE, examples::HELLO_PORT).await,
            Self::Kubernetes => kubernetes::run_manually().await,
        }
    }

    /// Ids of a lease's containers, including stopped ones.
    ///
    /// # Errors
    /// When the engine fails.
    pub async fn containers(self, owner: &str, lease: u64) -> Result<Vec<String>> {
        match self {
            // The provider also creates a container for a moment, to read an image's files.
            Self::Docker => {
                docker::containers(&[owner, &self.lease_selector(lease), "network.ionosphere.kind=replica"])
                    .await
            }
            Self::Kubernetes => kubernetes::pods(&[owner, &self.lease_selector(lease)]).await,
        }
    }

    /// A container's limits and rights, as the engine reports them.
    ///
    /// # Errors
    /// When there is no such container.
    pub async fn limits(self, container: &str) -> Result<Value> {
        match self {
            Self::Docker => docker::limits(container).await,
            Self::Kubernetes => kubernetes::limits(container).await,
        }
    }

    /// All objects of an owner, or of one of its leases, in the engine.
    ///
    /// # Errors
    /// When the engine fails.
    pub async fn objects(self, owner: &str, lease: Option<u64>) -> Result<Vec<String>> {
        let lease = lease.map(|lease| self.lease_selector(lease));
        let labels: Vec<&str> = std::iter::once(owner).chain(lease.as_deref()).collect();
        match self {
            Self::Docker => docker::objects_with_labels(&labels).await,
            Self::Kubernetes => kubernetes::objects_with_labels(&labels).await,
        }
    }

    /// Removes a stopped provider's objects from the engine: a failed test must not leave containers that restart
    /// with the machine. Ignores errors.
    pub fn clear(self, owner: &str, dir: &Path) {
        match self {
            Self::Docker => docker::clear(owner, dir),
            Self::Kubernetes => kubernetes::clear(owner),
        }
    }
}

/// Requests a URL every two milliseconds until it answers 200.
async fn until_served(url: &str, start: Instant) -> Result<()> {
    let client = iono_http::client_builder().timeout(Duration::from_secs(1)).build()?;
    loop {
        if client.get(url).send().await.is_ok_and(|answer| answer.status() == 200) {
            return Ok(());
        }
        ensure!(start.elapsed() < Duration::from_secs(30), "{url} did not answer");
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
}

/// A program's output; empty when it fails.
fn output(program: &str, args: &[&str]) -> String {
    let output = std::process::Command::new(program).args(args).stderr(std::process::Stdio::null()).output();
    output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default()
}
