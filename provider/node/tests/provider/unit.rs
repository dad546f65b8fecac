//! The daemon with the limits of its systemd unit, which the test sets itself.

use crate::common::group::Group;
use crate::common::{Market, TEST_TIMEOUT};

const UNIT: &str = include_str!("../../../../deploy/systemd/provider.service");

fn setting(name: &str) -> &'static str {
    UNIT.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('=')).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_installed_unit_offers_the_machines_memory_and_wins_an_order() {
    let memory = setting("MemoryMax").strip_suffix('G').unwrap().parse::<u64>().unwrap() << 30;
    let group = Group::new(64_000, memory);
    let capabilities = setting("CapabilityBoundingSet").to_lowercase().replace("cap_", "+").replace(' ', ",");
    let limits = format!("exec setpriv --bounding-set=-all,{capabilities} --no-new-privs \"$@\"");
    let mut market = Market::open().await;
    market.wrapper = Some(group.enter().replace("exec \"$@\"", &limits));
    let mut daemon = market.start().await;
    let entered = std::fs::read_to_string(format!("/proc/{}/cgroup", daemon.pid().unwrap())).unwrap();
    assert!(entered.contains("iono-test-"), "{entered}");

    let (done, status, error) = market.command(&["status"]).await;
    assert!(done, "{error}");
    let total = std::fs::read_to_string("/proc/meminfo").unwrap();
    let total: u64 = total.split_whitespace().nth(1).unwrap().parse().unwrap();
    // All but the configuration's reserve.
    assert_eq!(
        status["offer"]["capacity"]["memory_mib"].as_u64().unwrap(),
        total / 1_024 - 256,
        "{status:#}"
    );
    let ordered = market.served_lease("unit").await;
    market.close_and_wait(ordered.lease).await;
    daemon.terminate(TEST_TIMEOUT).await.unwrap();
}
