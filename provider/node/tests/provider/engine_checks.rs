//! The checks of a machine whose `mount`, or whose card's driver or toolkit, is not in order.

use std::os::unix::fs::PermissionsExt as _;

use iono_host::program::checks::CheckResult;
use iono_testkit::nvml::{MockCard, MockNvml};
use iono_testkit::{DockerFault, DockerProxy};

use crate::common::Market;

#[track_caller]
fn assert_check(checks: &[CheckResult], name: &str, ok: bool, words: &str) {
    let found = checks.iter().find(|check| check.name == name);
    assert!(
        found.is_some_and(|check| check.ok == ok && check.message.contains(words)),
        "{name}: {checks:#?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_idle_provider_with_a_broken_mount_is_not_ready_until_the_repair() {
    let mut market = Market::open().await;
    let programs = market.dir.join("bin");
    let mount = programs.join("mount");
    std::fs::create_dir(&programs).unwrap();
    std::fs::write(&mount, "#!/bin/sh\necho no loop device >&2\nexit 32\n").unwrap();
    std::fs::set_permissions(&mount, std::fs::Permissions::from_mode(0o755)).unwrap();
    market.wrapper = Some(format!("PATH={}:$PATH exec \"$@\"", programs.display()));
    let _daemon = market.launch();
    market.until_not_ready("mount failed: no loop device").await;
    std::fs::remove_file(&mount).unwrap();
    market.until_ready().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn check_tries_each_card_and_refuses_a_toolkit_with_an_escape() {
    let market = Market::open().await;
    let card = MockCard { name: "NVIDIA L4", pci_device: 0x27b8, memory_mib: 23_034, is_partitioned: false };
    let nvml = MockNvml::build(&[card]).unwrap();
    let proxy = DockerProxy::start().unwrap();
    proxy.add_nvidia_runtime();
    let check_with_toolkit = async |version: &str| -> Vec<CheckResult> {
        for program in ["nvidia-ctk", "nvidia-container-cli"] {
            let path = nvml.folder().join(program);
            std::fs::write(&path, format!("#!/bin/sh\necho version {version}\n")).unwrap();
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
        }
        let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_provider"));
        command.env("LD_LIBRARY_PATH", nvml.folder());
        command.env("PATH", format!("{}:{}", nvml.folder().display(), std::env::var("PATH").unwrap()));
        command.env("IONO_PROVIDER__RUNTIME__DOCKER", proxy.socket());
        command.arg("--config").arg(&market.instance.config).args([
            "--set",
            "prices.gpu.l4=0.5",
            "--json",
            "check",
        ]);
        let output = command.output().await.unwrap();
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
    };

    proxy.fail(DockerFault::DriverMismatch);
    let checks = check_with_toolkit("1.19.1").await;
    assert_check(&checks, "limit: gpus", true, "toolkit 1.19.1");
    assert_check(&checks, "trial", true, "starts");
    assert_check(&checks, "trial: gpu", false, "driver/library version mismatch");

    proxy.fail(DockerFault::CannotStart);
    let checks = check_with_toolkit("1.17.8").await;
    assert_check(&checks, "limit: gpus", false, "CVE-2026-24260");
    assert_check(&checks, "gpus", false, "1.17.8");
    assert_check(&checks, "trial", false, "OCI runtime create failed");
}
