//! Addresses that no lease may reach, with servers behind them, and a pod that may reach all of them.

use std::fs::File;
use std::io::Write;
use std::net::{IpAddr, TcpListener};
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use iono_runtime::conformance::Harness;
use serde_json::json;

use super::{Cluster, kubeconfig, kubectl};

/// The address where clouds serve instance metadata, including secrets.
pub(crate) const METADATA: &str = "169.254.169.254";

/// Runs kubectl with this standard input.
pub(crate) fn kubectl_with(args: &[&str], input: &str) -> Output {
    let mut child = Command::new("kubectl")
        .arg(format!("--kubeconfig={}", kubeconfig().display()))
        .args(args)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
    child.wait_with_output().unwrap()
}

/// Output of kubectl; fails if it is empty.
pub(crate) fn kubectl_output(args: &[&str]) -> String {
    let output = kubectl_with(args, "");
    assert!(output.status.success() && !output.stdout.is_empty(), "kubectl {args:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Accepts connections at an address of this machine until the test ends. Returns the port.
pub(crate) fn listen(address: &str, port: u16) -> u16 {
    let listener = TcpListener::bind((address.parse::<IpAddr>().unwrap(), port)).unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            drop(stream.and_then(|mut stream| stream.write_all(b"hello\n")));
        }
    });
    port
}

/// Adds the metadata address to this machine. A separate process removes it, even if the test is killed.
pub(crate) struct MetadataAddress {
    remover: Child,
    _lock: File,
}

impl MetadataAddress {
    pub(crate) fn new() -> Self {
        let lock = File::create(std::env::temp_dir().join("iono-test-metadata.lock")).unwrap();
        lock.lock().unwrap();
        let line = format!("read -r _; ip addr del {METADATA}/32 dev lo");
        let mut remover = Command::new("sh");
        // Its own process group: that of the test may be killed as a whole.
        remover.args(["-c", &line]).stdin(Stdio::piped()).stderr(Stdio::null()).process_group(0);
        let remover = remover.spawn().unwrap();
        let address = format!("{METADATA}/32");
        let added = Command::new("ip").args(["addr", "replace", &address, "dev", "lo"]).status().unwrap();
        assert!(added.success(), "these tests need the right to add an address");
        Self { remover, _lock: lock }
    }
}

impl Drop for MetadataAddress {
    fn drop(&mut self) {
        drop(self.remover.stdin.take());
        drop(self.remover.wait());
    }
}

/// A pod without network policies. If it reaches an address that a lease does not, a policy is the reason.
pub(crate) struct UnrestrictedPod {
    space: String,
}

impl UnrestrictedPod {
    pub(crate) fn new(cluster: &Cluster) -> Self {
        let pod = Self { space: format!("iono-test-free-{}", std::process::id()) };
        let (space, image) = (&pod.space, cluster.image());
        let limits = json!({"limits": {"cpu": "50m", "memory": "16Mi"}});
        let spec = json!({
            // Ends by itself if the test cannot remove it.
            "activeDeadlineSeconds": 300,
            "terminationGracePeriodSeconds": 0,
            "automountServiceAccountToken": false,
            "containers": [{"name": "free", "image": image, "command": ["sleep", "1000"], "resources": limits}]
        });
        let objects = json!({"apiVersion": "v1", "kind": "List", "items": [
            {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": space}},
            {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "free", "namespace": space}, "spec": spec},
        ]})
        .to_string();
        let made = kubectl_with(&["apply", "-f", "-"], &objects);
        assert!(made.status.success(), "{made:?}");
        let waited =
            kubectl_output(&["wait", "-n", space, "--for=condition=Ready", "--timeout=60s", "pod/free"]);
        assert!(waited.contains("condition met"), "{waited}");
        pod
    }

    /// Waits until the pod reaches a port: new pods are blocked until the policy enforcer knows them.
    pub(crate) async fn reaches(&self, address: &str, port: u16) {
        let start = Instant::now();
        let port = port.to_string();
        loop {
            let command = ["exec", "-n", &self.space, "free", "--", "timeout", "2", "nc", address, &port];
            if kubectl_with(&command, "").status.success() {
                return;
            }
            assert!(
                start.elapsed() < Duration::from_secs(20),
                "nobody reaches {address}:{port}, so it says nothing that a lease does not"
            );
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }
}

impl Drop for UnrestrictedPod {
    fn drop(&mut self) {
        kubectl(&["delete", "namespace", &self.space, "--wait=false"]);
    }
}
