//! Follows the provider's guide as written, from installation to removal.

use std::path::{Path, PathBuf};
use std::process::Command;

use alloy::primitives::{Address, U256};
use iono_bindings::IERC20;
use iono_e2e::cli::number;
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::{Network, ProviderPlan, TestProvider, hello, http};
use iono_identity::keystore;
use iono_testkit::guide::Guide;
use iono_testkit::{binary, eventually, repo_root};
use serde_json::Value;

const SPON: u64 = 10_u64.pow(18);
/// Seconds that are longer than any lease's holdback, and than the unbonding time of stake.
const HOLDBACK: u64 = 2 * 86_400;
const UNBONDING: u64 = 30 * 86_400;

/// A folder that serves as the root of the provider's machine, with its service manager's process id and log.
struct ProviderMachine {
    root: tempfile::TempDir,
}

impl ProviderMachine {
    fn path(&self, path: &str) -> PathBuf {
        self.root.path().join(path)
    }

    /// Replaces programs of the guide that this machine lacks, or that would change it.
    fn prepare(&self, guide: &Guide, provider: &TestProvider) {
        let root = self.root.path().display().to_string();
        // The owner's changes in the editor.
        let key_path = provider.dir().join("hot-key").display().to_string();
        let text = std::fs::read_to_string(&provider.config).unwrap();
        let edited = guide.folder().join("edited.toml");
        std::fs::write(&edited, text.replace(&key_path, &format!("{root}/etc/ionosphere/hot-key"))).unwrap();
        guide.script("sudoedit", &format!("cp {} \"$1\"", edited.display())).unwrap();
        guide.script("sudo", "exec \"$@\"").unwrap();
        guide
            .script(
                "provider",
                &format!(
                    "export IONO_PROVIDER_CONFIG={root}/etc/ionosphere/provider.toml\nexec {root}/usr/local/bin/provider \"$@\""
                ),
            )
            .unwrap();
        let systemctl = r#"
            case $1 in
              enable)
                command=$(sed -n 's/^ExecStart=//p' ROOT/etc/systemd/system/provider.service | sed 's# /# ROOT/#g; s#^/#ROOT/#')
                setsid $command >ROOT/log 2>&1 </dev/null &
                echo $! >ROOT/pid ;;
              disable)
                pid=$(<ROOT/pid)
                kill "$pid"
                while grep -qs '^State:[^Z]*$' "/proc/$pid/status"; do sleep 0.1; done
                rm ROOT/pid ROOT/log ;;
            esac"#;
        guide.script("systemctl", &systemctl.replace("ROOT", &root)).unwrap();
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.path("log")).unwrap_or_default()
    }
}

impl Drop for ProviderMachine {
    fn drop(&mut self) {
        if let Ok(pid) = std::fs::read_to_string(self.path("pid")) {
            let _ = Command::new("kill").args(["-9", pid.trim()]).output();
        }
    }
}

fn files_in(folder: &Path) -> Vec<String> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() { found.extend(files_in(&path)) } else { found.push(path.display().to_string()) }
    }
    found
}

#[tokio::test(flavor = "multi_thread")]
async fn the_providers_guide_works_as_written() {
    let mut network = Network::start().await.unwrap();
    hello::build(network.engine).await.unwrap();
    let _matchmaker = network.matchmaker("matchmaker").await.unwrap();
    let tenant = network.tenant("tenant").await.unwrap();
    let mut provider = network.prepare_provider(ProviderPlan::new("guide")).await.unwrap();
    let machine = ProviderMachine { root: tempfile::tempdir().unwrap() };
    let root = machine.root.path().display().to_string();
    let (etc, rpc) = (format!("{root}/etc/ionosphere"), network.anvil.url());
    let install = format!(
        "{}/tools/install-provider --binary {} --root {root}",
        repo_root().unwrap().display(),
        binary("provider").unwrap().display()
    );
    let uninstall = format!("provider uninstall --root {root}");
    let replacements = [
        ("tools/install-provider", install.as_str()),
        ("/etc/ionosphere", &etc),
        ("provider uninstall", &uninstall),
        ("https://rpc.example.org", &rpc),
        ("USDC", "DUSD"),
        ("provider show 3", "provider show 1"),
        ("sweep 3", "sweep 1"),
        ("undelegate 3", "undelegate 1"),
    ];
    let guide = Guide::open("docs/provider.md", &replacements).unwrap();
    guide.program("iono", &binary("iono").unwrap()).unwrap();
    machine.prepare(&guide, &provider);
    std::fs::copy(&network.book_path, guide.folder().join("addresses.json")).unwrap();

    let admin = network.anvil.signing(&network.anvil.key(0));
    let spon = IERC20::new(network.book.spon, &admin);
    let address = |name: &str| keystore::address(&guide.folder().join(name)).unwrap().unwrap();
    let bidding = || async {
        let output = guide.run("provider --json status").ok()?;
        let status: Value = serde_json::from_str(&output).ok()?;
        (status["bidding"] == "yes").then_some(())
    };
    let mut owner = Address::ZERO;
    for block in &guide.blocks {
        let output = guide.run(block).unwrap_or_else(|error| panic!("{error:#}\n{}", machine.log()));
        if block.contains("wallet new owner") {
            owner = address("owner.json");
            for key in [owner, address("hot-key.json")] {
                network.anvil.fund(key, u128::from(10 * SPON)).await.unwrap();
            }
            spon.transfer(owner, U256::from(50 * u128::from(SPON)))
                .send()
                .await
                .unwrap()
                .get_receipt()
                .await
                .unwrap();
        } else if block.contains("enable --now") {
            provider.id = 1;
            provider.label = network.engine.owner_selector(&network.book, provider.id);
            eventually("a provider that bids", TEST_TIMEOUT, bidding)
                .await
                .unwrap_or_else(|e| panic!("{e}\n{}", machine.log()));
        } else if block.contains("provider bids") {
            let manifest = hello::manifest(network.dir(), "life", 1).unwrap();
            let deployed = tenant.json(&["deploy", &manifest, "--token", "1"]).await.unwrap();
            assert_eq!(number(&deployed, "/lease").unwrap(), 1);
            let url = deployed["urls"][0].as_str().unwrap().to_owned();
            assert!(http::answers(&url, "life").await);
            // Enough time for a first payment, while the lease goes on.
            network.anvil.advance(1_200).await.unwrap();
        } else if block.contains("drain on") {
            assert!(output.contains("active"), "{output}");
            tenant.json(&["close", "1"]).await.unwrap();
            network.anvil.advance(HOLDBACK).await.unwrap();
        } else if block.contains("undelegate") {
            network.anvil.advance(UNBONDING).await.unwrap();
        }
    }
    // All of the SPON, except for the part of the first stake that a pool keeps.
    let back = U256::from(50 * u128::from(SPON) - u128::from(SPON) / 1_000);
    assert_eq!(spon.balanceOf(owner).call().await.unwrap(), back);
    let left = files_in(machine.root.path());
    assert!(!left.is_empty() && left.iter().all(|file| file.starts_with(&etc)), "{left:?}");
    assert!(!provider.dir().join("data").exists());
    assert_eq!(network.engine.containers(&provider.label, 1).await.unwrap(), Vec::<String>::new());
}
