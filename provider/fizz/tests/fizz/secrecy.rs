//! The gateway cannot read what it relays: secrets of a manifest, a log and a shell are neither in its traffic nor
//! in its memory.

use std::fs::File;
use std::os::unix::fs::FileExt as _;

use futures::StreamExt as _;
use iono_lease_api::{LogQuery, ShellInput, ShellOutput, ShellRequest};
use iono_testkit::eventually;

use crate::common::{self, Subnet, TEST_TIMEOUT};

/// The writable memory of a process.
fn memory(pid: u32) -> Vec<u8> {
    let maps = std::fs::read_to_string(format!("/proc/{pid}/maps")).unwrap();
    let file = File::open(format!("/proc/{pid}/mem")).unwrap();
    let mut all = Vec::new();
    for line in maps.lines().filter(|line| line.contains(" rw")) {
        let (from, to) = line.split_whitespace().next().unwrap().split_once('-').unwrap();
        let (from, to) = (u64::from_str_radix(from, 16).unwrap(), u64::from_str_radix(to, 16).unwrap());
        let mut part = vec![0; (to - from) as usize];
        // Some mappings cannot be read, such as the kernel's pages.
        if file.read_exact_at(&mut part, from).is_ok() {
            all.extend(part);
        }
    }
    all
}

fn has(all: &[u8], text: &str) -> bool {
    memchr::memmem::find(all, text.as_bytes()).is_some()
}

mod smoke {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn secrets_of_manifest_log_and_shell_never_reach_the_gateway() {
        let subnet = Subnet::open().await;
        let gateway = subnet.gateway().await;
        let _light = subnet.light_node().await;
        let secrets =
            ["manifest", "log", "shell"].map(|of| format!("secret-of-{of}-{:016x}", rand::random::<u64>()));
        let [in_manifest, in_log, in_shell] = &secrets;
        let ordered = subnet.order_with("plain-nonce", &[("TOKEN", in_manifest)]).await;
        subnet.activate(&ordered).await;
        subnet.serve(&ordered).await;
        let client = subnet.client().await;
        let lease = ordered.lease;

        // The shell prints the manifest's secret and one of its own, and writes a third to the service's log.
        let command = format!("echo $TOKEN {in_shell}; echo {in_log} > /proc/1/fd/1; cat");
        let request = ShellRequest {
            service: "web".to_owned(),
            replica: None,
            command: ["/bin/sh", "-c", &command].map(str::to_owned).to_vec(),
            tty: None,
        };
        let mut shell = client.shell(lease, &request).await.unwrap();
        let mut printed = Vec::new();
        while !has(&printed, in_shell) {
            match tokio::time::timeout(TEST_TIMEOUT, shell.output.next()).await.unwrap().unwrap().unwrap() {
                ShellOutput::Stdout(bytes) => printed.extend(bytes),
                other => panic!("{other:?}"),
            }
        }
        assert!(has(&printed, in_manifest));
        shell.input.send(ShellInput::Stdin(in_shell.clone().into())).await.unwrap();
        let logged = || async {
            let mut lines = client.logs(lease, &LogQuery::default()).await.ok()?;
            while let Some(Ok(line)) = lines.next().await {
                if line.text.contains(in_log.as_str()) {
                    return Some(());
                }
            }
            None
        };
        eventually("the secret in the log", TEST_TIMEOUT, logged).await.unwrap();

        // With all connections open: captures and memory have no secret, but they do have data that the gateway may
        // know.
        let memory = memory(gateway.pid().unwrap());
        let [tenants, tunnel] = subnet.taps.each_ref().map(common::Tap::captured);
        assert!(
            has(&memory, &format!("web-{lease}.apps.localhost")),
            "this search of memory finds nothing at all"
        );
        assert!(
            has(&tenants, &iono_lease_api::light_node_name(subnet.light_node_id)),
            "the capture misses the first message"
        );
        assert!(tunnel.len() > 10_000, "the capture of the tunnel is empty");
        for secret in &secrets {
            assert!(!has(&memory, secret), "{secret} is in the gateway's memory");
            assert!(
                !has(&tenants, secret) && !has(&tunnel, secret),
                "{secret} passes the gateway in the clear"
            );
        }
    }
}
