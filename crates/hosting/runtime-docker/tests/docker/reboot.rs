//! Leases after a power loss, a crash of the engine, and a flush of the firewall. The test runs its own engine in
//! its own namespaces, so that everything in memory is lost with them.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use iono_primitives::LeaseId;
use iono_runtime::api::NoEndpointUpdater;
use iono_runtime::conformance::support::eventually;
use iono_runtime::{Port, Protocol, Runtime, Service, Workload};
use iono_runtime_docker::{DockerConfig, DockerRuntime};

use crate::common::{self, Docker, IMAGE, config, output};

/// The first process of the test machine: starts the engine, and restarts it when it dies.
const INIT: &str = r#"
mount -t tmpfs tmpfs /run
mkdir /run/docker
ip link set lo up
while :; do
    dockerd --data-root "$1/docker" --exec-root /run/docker --pidfile /run/docker.pid --host "unix://$1/docker.sock" \
        --bridge none --cgroup-parent "$2" --log-level error >>"$1/log" 2>&1
    sleep 0.1
done
"#;

/// A test machine. Only its disk survives a power loss.
struct Machine {
    dir: tempfile::TempDir,
    cgroup: String,
    unshare: Child,
}

impl Machine {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let cgroup = format!("/iono-test-{}", std::process::id());
        let machine = Self { unshare: Self::boot(dir.path(), &cgroup), dir, cgroup };
        machine.wait("the engine answers", || machine.answers()).await;
        machine
    }

    fn boot(dir: &Path, cgroup: &str) -> Child {
        let namespaces = ["--mount", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"];
        let mut command = Command::new("unshare");
        command.args(namespaces).args(["sh", "-c", INIT, "init"]).arg(dir).arg(cgroup);
        command.stdin(Stdio::null()).spawn().unwrap()
    }

    /// Kills every process, which drops all mounts, rules and files in memory; then boots again.
    async fn power_cycle(&mut self) {
        self.unshare.kill().unwrap();
        self.unshare.wait().unwrap();
        std::fs::remove_file(self.socket()).unwrap();
        self.unshare = Self::boot(self.dir.path(), &self.cgroup);
        self.wait("the engine answers again", || self.answers()).await;
    }

    fn socket(&self) -> PathBuf {
        self.dir.path().join("docker.sock")
    }

    async fn wait(&self, what: &str, mut done: impl FnMut() -> bool) {
        let start = Instant::now();
        while !done() {
            let log = std::fs::read_to_string(self.dir.path().join("log")).unwrap_or_default();
            assert!(start.elapsed() < Duration::from_secs(60), "not within a minute: {what}\n{log}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    fn docker(&self, args: &[&str]) -> String {
        let host = format!("unix://{}", self.socket().display());
        output("docker", &[&["--host", host.as_str()], args].concat()).trim().to_owned()
    }

    /// A command in the machine's namespaces.
    fn inside(&self) -> Command {
        let unshare = self.unshare.id();
        let children = std::fs::read_to_string(format!("/proc/{unshare}/task/{unshare}/children")).unwrap();
        let mut command = Command::new("nsenter");
        command.args(["--target", children.trim(), "--mount", "--net", "--pid", "--"]);
        command
    }

    fn shell(&self, line: &str) -> String {
        let output = self.inside().args(["sh", "-c", line]).output().unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Runs the provider's part in a process on the test machine.
    fn provider(&self, what: &str) {
        let mut command = self.inside();
        command.arg(std::env::current_exe().unwrap()).args([
            "--exact",
            "reboot::child",
            "--ignored",
            "--test-threads=1",
        ]);
        command.env("IONO_TEST_DIR", self.dir.path()).env("IONO_TEST_DO", what);
        command.env("IONO_TEST_PROVIDER", common::owner().provider.to_string());
        let output = command.output().unwrap();
        assert!(output.status.success(), "{what}: {}", String::from_utf8_lossy(&output.stdout));
    }

    fn answers(&self) -> bool {
        !self.docker(&["version", "-f", "{{.Server.Version}}"]).is_empty()
    }

    fn running(&self, name: &str) -> bool {
        !self.docker(&["ps", "-q", "--filter", &format!("name={name}")]).is_empty()
    }

    /// The answer that the web server gets from the database.
    fn web_asks_db(&self) -> String {
        let web = self.docker(&["ps", "-q", "--filter", "label=network.ionosphere.service=web"]);
        self.docker(&["exec", &web, "timeout", "2", "wget", "-q", "-O", "-", "http://db/"])
    }

    fn is_guarded(&self) -> bool {
        let rules = self.shell("iptables-save");
        ["FORWARD -j DOCKER-USER", "DOCKER-USER -i iono+ -j IONO-EGRESS", "INPUT -i iono+ -j IONO-HOST"]
            .iter()
            .all(|rule| rules.contains(&format!("-A {rule}\n")))
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        drop(self.unshare.kill());
        drop(self.unshare.wait());
        // The kernel keeps the cgroups of ended processes.
        output(
            "sh",
            &[
                "-c",
                &format!("find /sys/fs/cgroup -depth -type d -path '*{}*' -exec rmdir {{}} +", self.cgroup),
            ],
        );
    }
}

fn desired() -> Workload {
    let service = |name: &str, line: &str| {
        let mut service = Service::new(name, IMAGE);
        service.command = ["/bin/sh", "-c", line].map(str::to_owned).to_vec();
        service.limits.memory_mib = 32;
        service
    };
    let line = "mkdir -p /www; echo kept > /www/index.html; exec httpd -f -p 8080 -h /www";
    let mut db = service("db", line);
    db.ports = vec![Port { external: 80, to: vec!["web".to_owned()], ..Port::new(8080, Protocol::Tcp) }];
    let services = vec![db, service("web", "exec sleep 1000")];
    Workload { lease: LeaseId(1), manifest_hash: "1".to_owned(), services }
}

/// Runs the provider's part on the test machine; not a test of its own.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "run by the tests of this file in a process of its own"]
async fn child() {
    let var = |name: &str| std::env::var(name).unwrap();
    let dir = PathBuf::from(var("IONO_TEST_DIR"));
    let runtime = DockerRuntime::new(DockerConfig { socket: dir.join("docker.sock"), ..config(&dir) });
    if var("IONO_TEST_DO") == "apply" {
        runtime.apply(&desired(), &NoEndpointUpdater).await.unwrap();
    }
    if var("IONO_TEST_DO") == "apply another" {
        runtime.apply(&desired(), &NoEndpointUpdater).await.unwrap();
        // Another daemon on this machine ends and takes its rules along.
        output("iptables", &["-D", "DOCKER-USER", "-i", "iono+", "-j", "IONO-EGRESS"]);
        let another = Workload { lease: LeaseId(2), ..desired() };
        runtime.apply(&another, &NoEndpointUpdater).await.unwrap();
        // Once it has removed the chain too, a new lease's rules cannot even be written.
        output("iptables", &["-D", "DOCKER-USER", "-i", "iono+", "-j", "IONO-EGRESS"]);
        output("iptables", &["-F", "IONO-EGRESS"]);
        output("iptables", &["-X", "IONO-EGRESS"]);
        let third = Workload { lease: LeaseId(3), ..desired() };
        runtime.apply(&third, &NoEndpointUpdater).await.unwrap();
        return;
    }
    // The runtime checks the rules by itself when it starts; those of the lease come last.
    let restored = || output("iptables", &["-w", "-t", "nat", "-S", "PREROUTING"]).contains("iono");
    eventually("the lease's rules", async || restored().then_some(())).await;
    assert!(runtime.observe().await.unwrap().iter().all(iono_runtime::ObservedLease::is_ready));
}

#[tokio::test(flavor = "multi_thread")]
async fn after_a_reboot_a_lease_starts_only_behind_its_guard() {
    // Not used, but it builds the image.
    drop(Docker::new());
    let mut machine = Machine::new().await;
    let archive = machine.dir.path().join("image.tar");
    output("docker", &["save", "-o", archive.to_str().unwrap(), IMAGE]);
    machine.docker(&["load", "-i", archive.to_str().unwrap()]);
    // A container of somebody else, which the engine always restarts.
    let plain = format!("run -d --name plain --restart always --network none {IMAGE} sleep 1000");
    machine.docker(&plain.split(' ').collect::<Vec<_>>());
    machine.provider("apply");
    let own = machine.docker(&["ps", "-q", "--no-trunc", "--filter", "label=network.ionosphere.lease=1"]);
    assert_eq!((own.lines().count(), machine.is_guarded()), (2, true));
    machine.wait("the database answers", || machine.web_asks_db() == "kept").await;

    // A crash of the engine leaves the rules, so it may restart everything by itself.
    machine.shell("kill -9 $(cat /run/docker.pid)");
    machine.wait("the engine is back", || machine.running("plain") && machine.web_asks_db() == "kept").await;
    assert!(machine.is_guarded());

    // The firewall is flushed: the provider restores all rules, including the lease's own.
    machine.shell("iptables -F; iptables -t nat -F PREROUTING");
    assert_eq!((machine.web_asks_db().as_str(), machine.is_guarded()), ("", false));
    machine.provider("look");
    assert!(machine.is_guarded());
    machine.wait("the database answers", || machine.web_asks_db() == "kept").await;

    // After a reboot no container of the lease runs until the provider has set the rules again.
    machine.power_cycle().await;
    machine.wait("other containers are back", || machine.running("plain")).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let ours = machine.docker(&["ps", "-q", "--filter", "label=network.ionosphere.lease=1"]);
    assert_eq!((ours.as_str(), machine.is_guarded()), ("", false));
    machine.provider("apply");
    assert!(machine.is_guarded());
    machine.wait("the database answers", || machine.web_asks_db() == "kept").await;
    let again = machine.docker(&["ps", "-q", "--no-trunc", "--filter", "label=network.ionosphere.lease=1"]);
    let sorted = |ids: &str| ids.lines().map(str::to_owned).collect::<std::collections::BTreeSet<_>>();
    assert_eq!(sorted(&again), sorted(&own), "the same containers");
    machine.provider("apply another");
    assert!(machine.is_guarded());
}
