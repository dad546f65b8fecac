//! `fizz detach` and `fizz accept-loss` under a lease with a persistent volume.

use iono_primitives::LeaseState;
use iono_provider_testkit::hello_with_volume;
use iono_testkit::docker;
use serde_json::{Value, json};

use crate::common::{Subnet, TEST_TIMEOUT};

async fn fizz(subnet: &Subnet, name: &str) -> Value {
    let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_fizz"));
    let output =
        command.arg("--config").arg(&subnet.fizz.config).args(["--json", name]).output().await.unwrap();
    assert!(output.status.success(), "{name}: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_detached_lease_keeps_its_volume_and_a_lost_one_is_given_up() {
    let subnet = Subnet::open().await;
    let _gateway = subnet.gateway().await;
    let mut light_node = subnet.light_node().await;
    let ordered = subnet.order_of("detached", hello_with_volume("detached")).await;
    subnet.activate(&ordered).await;
    subnet.serve(&ordered).await;
    let inside = async |script: &str| {
        let containers = subnet.containers(ordered.lease).await;
        docker::run(&["exec", &containers[0], "/bin/sh", "-c", script]).await.unwrap()
    };
    inside("echo precious > /data/file").await;

    light_node.terminate(TEST_TIMEOUT).await.unwrap();
    assert_eq!(fizz(&subnet, "detach").await["stopped"], json!([ordered.lease]));
    let mut light_node = subnet.light_node().await;
    subnet.until_served(&ordered).await;
    assert_eq!(inside("cat /data/file").await, "precious");

    light_node.terminate(TEST_TIMEOUT).await.unwrap();
    fizz(&subnet, "detach").await;
    std::fs::remove_dir_all(subnet.fizz.data_dir().join("engine")).unwrap();
    assert_eq!(fizz(&subnet, "accept-loss").await["lost_volumes"], json!([ordered.lease]));
    let _light_node = subnet.light_node().await;
    subnet.until_state(ordered.lease, LeaseState::Paused).await;
    assert!(subnet.containers(ordered.lease).await.is_empty());
    subnet.close(ordered.lease).await;
}
