//! `fizz` as a container, started by the command of docs/operating/fizz.md beside the tenants' containers: volumes are
//! limited, and workloads keep running while it restarts.
#![allow(clippy::print_stderr)]

use std::path::Path;
use std::process::Command;

use iono_manifest::{Volume, VolumeKind};
use iono_primitives::StorageClass;
use iono_testkit::{docker, eventually, repo_root};

use crate::common::{self, Subnet, TEST_TIMEOUT};

const TAG: &str = "ionosphere/fizz:under-test";

/// The light node's container, removed when dropped.
struct Container(String);

impl Drop for Container {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let log = Command::new("docker").args(["logs", &self.0]).output().unwrap();
            eprintln!("log of the container:\n{}", String::from_utf8_lossy(&log.stderr));
        }
        let _ = Command::new("docker").args(["rm", "-f", &self.0]).output();
    }
}

/// A folder with shared mounts, so that the engine sees mounts below it. Systemd makes all mounts shared.
struct Shared<'a>(&'a Path);

impl<'a> Shared<'a> {
    fn make(folder: &'a Path) -> Self {
        for args in [&["--bind", "FOLDER", "FOLDER"][..], &["--make-shared", "FOLDER"]] {
            let args =
                args.iter().map(|arg| if *arg == "FOLDER" { folder.as_os_str() } else { arg.as_ref() });
            assert!(Command::new("mount").args(args).status().unwrap().success());
        }
        Self(folder)
    }
}

impl Drop for Shared<'_> {
    fn drop(&mut self) {
        let _ = Command::new("umount").args(["--recursive", "--lazy"]).arg(self.0).status();
    }
}

/// The documented command with this test's folders and container name.
fn documented(subnet: &Subnet, name: &str) -> String {
    let docs = std::fs::read_to_string(repo_root().unwrap().join("docs/operating/fizz.md")).unwrap();
    let start = docs.find("docker run ").unwrap();
    let command = docs[start..].replace("\\\n", " ");
    let settings = subnet.fizz.dir.display().to_string();
    let data = subnet.devnet.dir().display().to_string();
    let mut command = command.lines().next().unwrap().to_owned();
    for (theirs, ours) in [
        ("YOUR_NAME", name),
        ("YOUR_CONFIG_FOLDER", &settings),
        ("YOUR_DATA_FOLDER", &data),
        ("YOUR_IMAGE", TAG),
    ] {
        assert!(command.contains(theirs), "no {theirs} in {command}");
        command = command.replace(theirs, ours);
    }
    command
}

#[tokio::test(flavor = "multi_thread")]
async fn workloads_survive_a_restart_of_the_documented_container() {
    let from = Path::new(env!("CARGO_BIN_EXE_fizz")).parent().unwrap();
    let image = repo_root().unwrap().join("tools/image");
    let made = Command::new(image).args(["fizz", "--tag", TAG, "--from"]).arg(from).output().unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));

    let subnet = Subnet::open().await;
    let _shared = Shared::make(subnet.devnet.dir());
    let _gateway = subnet.gateway().await;
    let name = format!("fizz-{}", std::process::id());
    let container = Container(name);
    let started = Command::new("sh").args(["-c", &documented(&subnet, &container.0)]).output().unwrap();
    assert!(started.status.success(), "{}", String::from_utf8_lossy(&started.stderr));
    subnet.light_node_ready().await;

    // All checks of a light node pass, including those of the volume limit and the firewall.
    let check = ["exec", &container.0, "fizz", "--config", "/etc/ionosphere/fizz.toml", "check"];
    let check = Command::new("docker").args(check).output().unwrap();
    assert!(check.status.success(), "{}", String::from_utf8_lossy(&check.stdout));

    let mut manifest = common::hello("nonce-of-image");
    manifest.services[0].volumes.push(Volume {
        name: "data".to_owned(),
        mount: "/data".to_owned(),
        size: 64,
        class: StorageClass::Any,
        kind: VolumeKind::Persistent,
        read_only: false,
    });
    let ordered = subnet.order_of("nonce-of-image", manifest).await;
    subnet.activate(&ordered).await;
    subnet.serve(&ordered).await;
    let before = subnet.containers(ordered.lease).await;
    let room = docker::run(&["exec", &before[0], "df", "-m", "/data"]).await.unwrap();
    let size: u32 = room.lines().last().unwrap().split_whitespace().nth(1).unwrap().parse().unwrap();
    assert!((40..=64).contains(&size), "the tenant's volume of 64 MiB is not mounted: {room}");

    docker::run(&["restart", &container.0]).await.unwrap();
    subnet.light_node_ready().await;
    subnet.until_served(&ordered).await;
    assert_eq!(subnet.containers(ordered.lease).await, before, "the tenant's container is another one");

    subnet.close(ordered.lease).await;
    eventually("an empty engine", TEST_TIMEOUT, || async {
        subnet.containers(ordered.lease).await.is_empty().then_some(())
    })
    .await
    .unwrap();
}
