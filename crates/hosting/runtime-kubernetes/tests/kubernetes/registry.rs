//! Images from a real registry with a login: credentials, digests, pull policies, and a tag that changes. The test
//! cluster's node allows plain HTTP for one address only, so these tests run one at a time.

use std::assert_matches;
use std::fs::File;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use iono_primitives::LeaseId;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::image::{build, output};
use iono_runtime::conformance::support::{eventually, replicas};
use iono_runtime::conformance::{Harness, with_lease};
use iono_runtime::{Credentials, PullPolicy, Replica, ReplicaState, RuntimeError, Secret, Service, Workload};
use iono_runtime_kubernetes::Names;

use crate::common::{Cluster, kubectl, load, settings};

/// The only address at which the node's engine allows plain HTTP.
const HOST: &str = "localhost:5000";
/// `user` with `pass-word` (bcrypt).
const USERS: &str = "user:$2y$05$abcdefghijklmnopqrstuulQElbHkP7vjLqXxb3Lzm18cJsfRyGH6\n";
/// Longest time for a refusal that depends on the registry alone.
const REFUSAL_SECONDS: u64 = 30;

/// Who may pull from a registry.
#[derive(Clone, Copy)]
enum Audience {
    User,
    Everybody,
}

struct Registry {
    dir: tempfile::TempDir,
    process: Child,
    /// Unique for this process, since nodes keep images.
    image: String,
    _lock: File,
}

impl Drop for Registry {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

impl Registry {
    fn start() -> Self {
        Self::start_for(Audience::User)
    }

    fn start_for(audience: Audience) -> Self {
        let lock = File::create(std::env::temp_dir().join("iono-test-registry-5000.lock")).unwrap();
        lock.lock().unwrap();
        let dir = tempfile::tempdir().unwrap();
        let image = format!("{HOST}/private/app-{}:1", std::process::id());
        Self { process: serve(dir.path(), audience), dir, image, _lock: lock }
    }

    /// Stops the registry; its data stays.
    fn stop(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }

    /// Leaves only a manifest, so that the registry confirms a digest and can deliver nothing.
    fn remove_blobs_except(&self, manifest_digest: &str) {
        let kept = manifest_digest.trim_start_matches("sha256:");
        let blobs = self.dir.path().join("data/docker/registry/v2/blobs/sha256");
        let folders_in =
            |folder: &Path| std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
        for blob in folders_in(&blobs).flat_map(|prefix| folders_in(&prefix)) {
            if !blob.ends_with(kept) {
                std::fs::remove_dir_all(blob).unwrap();
            }
        }
    }

    /// Builds an image, pushes it under the tag, and deletes it here.
    fn push(&self, generation: &str) {
        build(&self.image, &[&format!("LABEL generation={generation}-{}", std::process::id())]);
        let config = self.dir.path().to_str().unwrap();
        let login = ["--config", config, "login", "-u", "user", "-p", "pass-word", HOST];
        assert!(output("docker", &login).contains("Succeeded"));
        assert!(output("docker", &["--config", config, "push", &self.image]).contains("digest"));
        output("docker", &["rmi", &self.image]);
    }
}

fn serve(dir: &Path, audience: Audience) -> Child {
    std::fs::write(dir.join("users"), USERS).unwrap();
    let login = match audience {
        Audience::User => format!("auth:\n  htpasswd:\n    realm: test\n    path: {}/users\n", dir.display()),
        Audience::Everybody => String::new(),
    };
    let config = format!(
        "version: 0.1\nlog:\n  level: error\nstorage:\n  filesystem:\n    rootdirectory: {dir}/data\nhttp:\n  \
         addr: 127.0.0.1:5000\n{login}",
        dir = dir.display()
    );
    std::fs::write(dir.join("config.yml"), config).unwrap();
    assert!(std::net::TcpStream::connect(HOST).is_err(), "somebody else is at {HOST}");
    let process = Command::new("docker-registry")
        .arg("serve")
        .arg(dir.join("config.yml"))
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("the Debian package docker-registry is installed");
    while std::net::TcpStream::connect(HOST).is_err() {
        std::thread::yield_now();
    }
    process
}

fn workload(lease: LeaseId, hash: &str, image: &str, password: &str, pull: PullPolicy) -> Workload {
    let mut service = Service::new("app", image);
    service.command = ["/bin/sleep", "1000"].map(str::to_owned).to_vec();
    service.pull = pull;
    service.drain = std::time::Duration::from_secs(1);
    service.limits.cpu_millis = 100;
    service.limits.memory_mib = 32;
    service.credentials = Some(Credentials {
        host: HOST.to_owned(),
        username: Secret::from("user"),
        password: Secret::from(password),
    });
    Workload { lease, manifest_hash: hash.to_owned(), services: vec![service] }
}

/// A lease without a login does not get an image that the node has.
async fn assert_withheld(cluster: &Cluster, image: &str, pull: PullPolicy) {
    with_lease(cluster, async |lease| {
        let mut desired = workload(lease, "1", image, "", pull);
        desired.services[0].credentials = None;
        let applied = cluster.runtime().apply(&desired, &NoEndpointUpdater).await;
        assert_matches!(
            applied,
            Err(RuntimeError::ImageUnavailable { .. } | RuntimeError::RegistryUnavailable { .. }),
            "{image} with {pull:?}: {applied:?}"
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lease_of_a_prefetched_image_needs_no_layers_from_the_registry() {
    let cluster = Cluster::new();
    let registry = Registry::start_for(Audience::Everybody);
    registry.push("prefetched");
    let runtime = cluster.runtime();
    let digest = runtime.prefetch_image(&registry.image).await.unwrap();
    registry.remove_blobs_except(&digest);
    with_lease(&cluster, async |lease| {
        let mut desired = workload(lease, "1", &registry.image, "", PullPolicy::IfNotPresent);
        desired.services[0].credentials = None;
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cached_private_image_does_not_run_without_a_login() {
    let cluster = Cluster::new();
    let mut registry = Registry::start();
    registry.push("1");
    with_lease(&cluster, async |lease| {
        let runtime = cluster.runtime();
        let by_tag = registry.image.clone();
        let desired = workload(lease, "1", &by_tag, "pass-word", PullPolicy::IfNotPresent);
        runtime.apply(&desired, &NoEndpointUpdater).await.unwrap();
        let by_digest = format!("{by_tag}@{}", replicas(&*runtime, lease, "app").await[0].image_digest);
        assert_withheld(&cluster, &by_digest, PullPolicy::Never).await;
        assert_withheld(&cluster, &by_tag, PullPolicy::Never).await;
        registry.stop();
        for pull in [PullPolicy::Never, PullPolicy::IfNotPresent, PullPolicy::Always] {
            assert_withheld(&cluster, &by_digest, pull).await;
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_tag_on_the_node_does_not_run_unless_it_is_shared() {
    let cluster = Cluster::new();
    let mut registry = Registry::start();
    build(&registry.image, &["LABEL origin=node"]);
    load(&registry.image);
    output("docker", &["rmi", &registry.image]);
    assert_withheld(&cluster, &registry.image, PullPolicy::Never).await;
    registry.stop();
    for pull in [PullPolicy::Never, PullPolicy::IfNotPresent] {
        assert_withheld(&cluster, &registry.image, pull).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_private_image_needs_its_login_and_keeps_its_digest() {
    let cluster = Cluster::new();
    let mut registry = Registry::start();
    registry.push("1");
    with_lease(&cluster, async |lease| {
        let runtime = cluster.runtime();
        let image = registry.image.clone();
        let apply = async |hash: &str, password: &str, pull| {
            runtime.apply(&workload(lease, hash, &image, password, pull), &NoEndpointUpdater).await
        };
        let running_replica = async || -> Replica {
            eventually("one replica runs", async || {
                let mut all = replicas(&*runtime, lease, "app").await;
                all.retain(|one| one.state == ReplicaState::Ready);
                (all.len() == 1).then(|| all.remove(0))
            })
            .await
        };
        for pull in [PullPolicy::IfNotPresent, PullPolicy::Always] {
            let start = Instant::now();
            let refused = apply("1", "wrong", pull).await.unwrap_err();
            let RuntimeError::ImageUnavailable { image: named, reason } = &refused else {
                panic!("{refused}")
            };
            assert!(named == &image && reason.contains("401"), "{refused}");
            assert!(start.elapsed().as_secs() < REFUSAL_SECONDS, "{:?}", start.elapsed());
            // No objects are left.
            assert_eq!(cluster.leftovers(lease).await, Vec::<String>::new());
        }
        apply("1", "pass-word", PullPolicy::Always).await.unwrap();
        let first = running_replica().await;
        assert!(first.image_digest.starts_with("sha256:"), "{first:?}");
        let namespace = Names::new(settings(cluster.dir.path()).vault.owner()).namespace(lease);
        let asked = [
            "get",
            "deployment",
            "app",
            "-n",
            &namespace,
            "-o",
            "jsonpath={.spec.template.spec.containers[0].image}",
        ];
        assert_eq!(kubectl(&asked), format!("{image}@{}", first.image_digest));
        // The tag changes. Running pods keep their image, and so do their replacements after a crash and after a
        // restart.
        registry.push("2");
        apply("1", "pass-word", PullPolicy::Always).await.unwrap();
        assert_eq!(running_replica().await.id, first.id);
        kubectl(&["delete", "pod", "-n", &namespace, "--all", "--grace-period=1"]);
        let second = running_replica().await;
        assert_ne!(second.id, first.id);
        assert_eq!(second.image_digest, first.image_digest);
        runtime.restart(lease, Some("app"), &NoEndpointUpdater).await.unwrap();
        let third = running_replica().await;
        assert_ne!(third.id, second.id);
        assert_eq!(third.image_digest, first.image_digest);
        // A runtime without local data changes nothing, and neither does a new manifest with `IfNotPresent`.
        cluster
            .without_state()
            .apply(&workload(lease, "1", &image, "pass-word", PullPolicy::Always), &NoEndpointUpdater)
            .await
            .unwrap();
        assert_eq!(running_replica().await.id, third.id);
        apply("2", "pass-word", PullPolicy::IfNotPresent).await.unwrap();
        assert_eq!(running_replica().await.image_digest, first.image_digest);
        // A new manifest with `Always` gets the new image.
        apply("3", "pass-word", PullPolicy::Always).await.unwrap();
        let fourth = running_replica().await;
        assert_ne!(fourth.image_digest, first.image_digest);
        // The lease works without its registry.
        registry.stop();
        apply("3", "pass-word", PullPolicy::Always).await.unwrap();
        kubectl(&["delete", "pod", "-n", &namespace, "--all", "--grace-period=1"]);
        let fifth = running_replica().await;
        assert_ne!(fifth.id, fourth.id);
        assert_eq!(fifth.image_digest, fourth.image_digest);
        assert!(!cluster.leftovers(lease).await.join("\n").contains("pass-word"));
    })
    .await;
}
