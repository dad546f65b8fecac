//! Limits on the traffic of a light node's leases, and the record of their connections.

use iono_lease_api::Client;
use iono_provider_testkit::traffic::{sh, until_told};
use iono_testkit::eventually;
use iono_testkit::lab::Outside;

use crate::common::{Subnet, TEST_TIMEOUT};

#[tokio::test(flavor = "multi_thread")]
async fn a_lease_has_the_limits_that_the_gateway_states_and_is_named_after_its_end() {
    let outside = Outside::start().unwrap();
    let subnet = Subnet::open().await;
    subnet.fizz.configure(Outside::SETTINGS).unwrap();
    let _gateway = subnet.gateway().await;
    let mut light = subnet.light_node().await;
    let of_gateway = Client::new(&subnet.endpoint, vec![subnet.provider_pin().await], None).unwrap();
    let is_stated =
        || async { of_gateway.provider().await.ok()?.hosting.has("bandwidth-mbit=8").then_some(()) };
    eventually("the light node's limit in the gateway's offer", TEST_TIMEOUT, is_stated).await.unwrap();

    let ordered = subnet.order("limited").await;
    let lease = ordered.lease;
    subnet.activate(&ordered).await;
    subnet.serve(&ordered).await;
    let container = subnet.containers(lease).await.remove(0);
    let visit = outside.check_limits(&async |line| sh(&container, line).await).await.unwrap();
    let texts = ["closes the ports 25,465", "may open 2 a second", "has 8 Mbit/s"];
    until_told(&subnet.client().await, lease, &texts).await;

    subnet.close(lease).await;
    let is_removed = || async { subnet.containers(lease).await.is_empty().then_some(()) };
    eventually("the workload to go", TEST_TIMEOUT, is_removed).await.unwrap();
    light.terminate(TEST_TIMEOUT).await.unwrap();
    subnet.assert_named_after_restart(&subnet.fizz, lease, visit).await;
}
