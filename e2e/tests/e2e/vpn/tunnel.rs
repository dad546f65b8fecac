//! Choosing an exit, and what a user meets in its tunnel: the limit of the pass, a narrow line, and a client that dies.

use std::time::Instant;

use iono_e2e::cli::{number, text};
use iono_e2e::vpn::{Connected, EXIT, PUBLIC_RPC, RESOLVER, SITE, SITE_NAME, VpnNetwork, WAIT, serve_site};
use iono_testkit::eventually;
use serde_json::{Value, json};

use crate::vpn::faults::use_up;
use crate::vpn::isolation::nft_inside;
use crate::vpn::start;

const STATUS_PAGE: &str = "10.213.0.1";
/// Makes a host's line drop longer packets silently, as DS-Lite can.
const NARROW_LINE: &str = "nft 'table inet narrow { chain arriving { \
    type filter hook prerouting priority -500; iifname wan meta length > 1460 drop; }; }'";

async fn page_of(device: &Connected) -> String {
    device.curl(&format!("--fail --max-time 60 {STATUS_PAGE}")).await.unwrap()
}

/// Adds a device with further options of `device add`, and connects it over a narrow line.
async fn connect_narrowly(net: &VpnNetwork, name: &str, protocol: &'static str, options: &str) -> Connected {
    let profile = net.network.dir().join(format!("{name}.conf"));
    let command = format!("device add {name} --{protocol} --out {} {options}", profile.display());
    net.vpn(command.trim_end()).await.unwrap();
    let host = net.internet.add_host().await.unwrap();
    host.sh(NARROW_LINE).await.unwrap();
    let device = Connected::start(host, protocol, profile).unwrap();
    device.until_online().await.unwrap();
    device
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_in_the_tunnel_is_warned_sees_the_limit_and_tops_up() {
    let mut net = start().await;
    let pass = net.buy("--limit 1").await.unwrap();
    let profile = net.add_device(&pass, "laptop", "wireguard").await.unwrap();
    let laptop = Connected::start(net.user_host.clone(), "wireguard", profile).unwrap();
    laptop.until_online().await.unwrap();
    let page = page_of(&laptop).await;
    assert!(page.contains("Traffic flows."), "{page}");
    let rebound = laptop.curl(&format!("-w '%{{http_code}}' -H 'Host: {SITE_NAME}' {STATUS_PAGE}")).await;
    assert_eq!(rebound.unwrap(), "421");
    let (_, refusal) = net.user.expect_failure(&["vpn", "device", "remove", "laptop"]).await.unwrap();
    assert!(refusal.contains("disconnect, and run this again"), "{refusal}");

    // The pass has ten megabytes.
    assert!(laptop.download(8_000_000, WAIT.as_secs()).await.unwrap().is_complete);
    let warning = async || text(&net.status(&pass).await.ok()?, "/warning").ok();
    let warning = eventually("the warning", WAIT, warning).await.unwrap();
    let page = page_of(&laptop).await;
    assert!(page.contains(&warning), "{page}");

    use_up(&net, &pass, &laptop).await;
    let is_refused = async || {
        let failure = laptop.curl(&format!("--max-time 3 {}", SITE[0])).await.err()?;
        failure.to_string().contains("curl: (7)").then_some(())
    };
    eventually("a refusal in place of a timeout", WAIT, is_refused).await.unwrap();
    let page = page_of(&laptop).await;
    assert!(page.contains("the limit is reached"), "{page}");
    laptop
        .host
        .sh(&format!("busybox nslookup -type=a {SITE_NAME} {RESOLVER} | grep {}", SITE[0]))
        .await
        .unwrap();
    let stopped = net.status(&pass).await.unwrap();
    assert_eq!(stopped["cost"], stopped["limit"], "{stopped}");
    let raised = net.vpn(&format!("top-up 1 --rpc {PUBLIC_RPC}")).await.unwrap();
    assert_eq!(raised["state"], "active", "{raised}");
    laptop.until_online().await.unwrap();

    net.exit.kill().await;
    let unconfirmed = net.vpn("top-up 1").await.unwrap();
    assert_eq!(unconfirmed["limit_bytes"], 30_000_000, "{unconfirmed}");
    assert!(text(&unconfirmed, "/reason").unwrap().contains("the top-up is paid"), "{unconfirmed}");
    let shown = String::from_utf8(net.user.output(&["vpn", "status"]).await.unwrap().stdout).unwrap();
    assert!(shown.contains("? of 3 DUSD"), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
async fn free_bytes_are_bounded_and_not_billed() {
    let net = start().await;
    let pass = net.buy("--limit 1").await.unwrap();
    let profile = net.add_device(&pass, "laptop", "wireguard").await.unwrap();
    let laptop = Connected::start(net.user_host.clone(), "wireguard", profile).unwrap();
    laptop.until_online().await.unwrap();
    use_up(&net, &pass, &laptop).await;
    assert!(laptop.curl("--max-time 3 rpc.test").await.is_err());
    net.vpn(&format!("status --rpc {PUBLIC_RPC}")).await.unwrap();
    assert!(!laptop.is_online().await);

    assert_bounded(&laptop, "rpc.test/5000000", 1_024).await;
    // The resolver has TCP port 53 of the router, so the router leads that port to a web server.
    let _server = serve_site(&net.internet.router, 8053).unwrap();
    let redirect = "nft 'table ip dns { chain arriving { \
        type nat hook prerouting priority dstnat; tcp dport 53 redirect to :8053; }; }'";
    net.internet.router.sh(redirect).await.unwrap();
    assert_bounded(&laptop, &format!("{RESOLVER}:53/5000000"), 256).await;

    net.vpn("top-up 1").await.unwrap();
    assert_bounded(&laptop, &format!("'{STATUS_PAGE}/?[1-5000]'"), 256).await;
    laptop.host.sh("ip link delete laptop").await.unwrap();
    // The downloads that were given up may still send a few packets.
    let used = net.used(&pass).await.unwrap();
    assert!(used < 10_100_000, "{used}");
}

/// Fetches far more than is free, and checks that what comes fits into the burst and two KiB a second.
async fn assert_bounded(device: &Connected, urls: &str, burst_kib: u64) {
    let started = Instant::now();
    let fetch = format!("timeout 10 curl --silent --no-buffer {urls} | wc --bytes");
    let mut came_kib = 0;
    // Requests and headers take their share of the burst.
    while came_kib < burst_kib / 4 {
        assert!(started.elapsed() < WAIT, "{urls}: only {came_kib} KiB");
        came_kib += device.host.sh(&fetch).await.unwrap().trim().parse::<u64>().unwrap() / 1_024;
    }
    let max_kib = burst_kib + 2 * (started.elapsed().as_secs() + 1);
    assert!(came_kib <= max_kib, "{urls}: {came_kib} KiB, and {max_kib} are free");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_quota_stays_consumed_through_proxy_traffic_a_top_up_and_a_new_address_of_the_host() {
    let net = start().await;
    let pass = net.buy("--limit 1").await.unwrap();
    let tunnel = net.connect(&pass, "tunnel", "wireguard").await.unwrap();
    assert!(tunnel.download(1_000_000, WAIT.as_secs()).await.unwrap().is_complete);
    let socks = net.socks("").await.unwrap();
    assert!(socks.download(7_500_000, WAIT.as_secs()).await.unwrap().is_complete);
    socks.client.logged("80% of its limit", WAIT).await.unwrap();
    net.vpn("top-up 1").await.unwrap();
    net.exit_host.sh("ip address add 45.9.9.9 dev lan").await.unwrap();
    let nft = nft_inside(&net);
    let find = format!("{nft} list set inet iono_vpn blocked_ip | grep 45.9.9.9");
    eventually("the new address", WAIT, async || net.exit_host.sh(&find).await.ok()).await.unwrap();

    let listed = net.exit_host.sh(&format!("{nft} --json list quotas")).await.unwrap();
    let listed: Value = serde_json::from_str(&listed).unwrap();
    assert!(number(&listed, "/nftables/1/quota/used").unwrap() >= 1_000_000, "{listed}");
    let size = number(&listed, "/nftables/1/quota/bytes").unwrap();
    assert!((12_500_000..12_600_000).contains(&size), "{listed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn downloads_pass_a_narrow_line_and_a_kill_switch_outlasts_its_tunnel() {
    let net = start().await;
    net.buy("--limit 1").await.unwrap();
    let devices = [
        ("usual", "wireguard", "", "mtu 1280"),
        ("router", "openvpn", "", "mtu 1280"),
        // Only the exit's clamp makes the packets of this device fit.
        ("wide", "wireguard", "--mtu 1420", "mtu 1420"),
    ];
    for (name, protocol, options, expected_mtu) in devices {
        let device = connect_narrowly(&net, name, protocol, options).await;
        let interface = device.interface().await.unwrap();
        let link = device.host.sh(&format!("ip link show dev {interface}")).await.unwrap();
        assert!(link.contains(expected_mtu), "{link}");
        assert_eq!(device.download(300_000, WAIT.as_secs()).await.unwrap().bytes, 300_000, "{name}");
        assert!(page_of(&device).await.contains("Traffic flows."), "{name}");
    }

    let mut guarded = connect_narrowly(&net, "guarded", "wireguard", "--kill-switch").await;
    let rules = async || guarded.host.sh("nft list table inet iono_kill_switch").await.ok();
    eventually("the kill switch", WAIT, rules).await.unwrap();
    guarded.host.sh("ip link delete guarded").await.unwrap();
    for site in [SITE[0].to_owned(), format!("[{}]", SITE[1])] {
        let leaked = guarded.curl(&format!("--max-time 10 {site}")).await;
        assert!(leaked.is_err(), "{leaked:?}");
    }
    guarded.host.sh("nft delete table inet iono_kill_switch").await.unwrap();
    guarded.restart().await.unwrap();
    let rules = async || guarded.host.sh("nft list table inet iono_kill_switch").await.ok();
    eventually("the kill switch of the second start", WAIT, rules).await.unwrap();
    guarded.host.sh(&format!("wg-quick down {}/guarded.conf", net.network.dir().display())).await.unwrap();
    assert_ne!(guarded.curl(SITE[0]).await.unwrap(), EXIT[0]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exit_is_found_by_the_country_that_it_states() {
    let mut net = start().await;
    assert_eq!(net.vpn("exits --country DE").await.unwrap(), json!([]));
    net.exit.set("exit.country", "'DE'").unwrap();
    net.exit.start(None).await.unwrap();
    let listed = async || text(&net.vpn("exits --country de").await.ok()?, "/0/country").ok();
    assert_eq!(eventually("the exit", WAIT, listed).await.unwrap(), "DE");
    assert_eq!(net.vpn("exits --country FR").await.unwrap(), json!([]));
}
