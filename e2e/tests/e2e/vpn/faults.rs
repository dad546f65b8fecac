//! Limits hold, and traffic goes on, when the exit hangs, is killed, or has no chain.

use std::time::Duration;

use iono_e2e::cli::text;
use iono_e2e::vpn::{Connected, VpnNetwork, WAIT};
use iono_testkit::eventually;
use nix::sys::signal::Signal;

use crate::vpn::start;

/// What a dollar buys.
const DOLLAR_BYTES: u64 = 10_000_000;
/// Seconds without a byte, after which a download counts as stopped.
const IDLE_TIMEOUT_SECS: u64 = 3;

/// Downloads until the pass is used up, and returns the bytes that came.
pub(crate) async fn use_up(net: &VpnNetwork, pass: &str, device: &Connected) -> u64 {
    let mut bytes = 0;
    while net.status(pass).await.unwrap()["state"] != "limit_reached" {
        let download = device.download(5 * DOLLAR_BYTES, IDLE_TIMEOUT_SECS).await.unwrap();
        assert!(!download.is_complete, "{}", net.exit_log());
        bytes += download.bytes;
    }
    assert!(!device.is_online().await);
    bytes
}

#[tokio::test(flavor = "multi_thread")]
async fn traffic_stops_at_the_limit_also_while_the_daemon_hangs_and_goes_on_after_a_top_up() {
    let mut net = start().await;
    let pass = net.buy("--limit 1").await.unwrap();
    let (tunnel, proxy) =
        tokio::try_join!(net.connect(&pass, "tunnel", "openvpn"), net.connect(&pass, "proxy", "shadowsocks"))
            .unwrap();

    net.exit.daemon.as_ref().unwrap().signal(Signal::SIGSTOP).unwrap();
    let mut came = 0;
    while came < DOLLAR_BYTES * 9 / 10 {
        came += tunnel.download(2 * DOLLAR_BYTES, IDLE_TIMEOUT_SECS).await.unwrap().bytes;
    }
    net.exit.daemon.as_ref().unwrap().signal(Signal::SIGCONT).unwrap();
    came += use_up(&net, &pass, &tunnel).await;
    // A quota has room for one merged packet more.
    assert!(came <= DOLLAR_BYTES + 65_536 && !proxy.is_online().await, "{came}");
    assert!(text(&net.status(&pass).await.unwrap(), "/reason").unwrap().contains("top-up"));

    // A download that has reached the limit waits.
    net.vpn("top-up 1").await.unwrap();
    let top_up = async {
        net.until_state(&pass, "limit_reached").await.unwrap();
        net.vpn("top-up 1").await.unwrap();
    };
    let (download, ()) = tokio::join!(proxy.download(DOLLAR_BYTES * 3 / 2, WAIT.as_secs()), top_up);
    assert!(download.unwrap().is_complete);

    net.connect_chain(false).unwrap();
    net.exit.start(None).await.unwrap();
    proxy.until_online().await.unwrap();
    use_up(&net, &pass, &proxy).await;
    net.connect_chain(true).unwrap();
    let closed = eventually("the close", WAIT, async || {
        net.vpn("close").await.ok().filter(|closed| closed["repeat_at"].is_null())
    });
    let paid: f64 = text(&closed.await.unwrap(), "/paid").unwrap().parse().unwrap();
    assert!((2.999..=3.0).contains(&paid), "{paid}");
}

/// Kills come in the middle of downloads. Every other kill is followed by the limit and a top-up.
async fn survive(kills: u64) {
    let mut net = start().await;
    let pass = net.buy("--limit 1").await.unwrap();
    let mut devices = Vec::new();
    for protocol in ["wireguard", "shadowsocks", "openvpn"].into_iter().take(kills as usize) {
        devices.push(net.connect(&pass, protocol, protocol).await.unwrap());
    }
    let (mut counted, mut dollars, count) = (0, 1, devices.len());
    for kill in 0..kills {
        let (device, exit) = (&mut devices[kill as usize % count], &mut net.exit);
        if kill != 0 && device.has_tunnel() {
            counted += device.counted().await.unwrap();
            device.restart().await.unwrap();
        }
        device.until_online().await.unwrap();
        let restart = async {
            tokio::time::sleep(Duration::from_millis(rand::random_range(50..1_500))).await;
            exit.start(None).await.unwrap();
        };
        let (download, ()) = tokio::join!(device.download(DOLLAR_BYTES / 3, IDLE_TIMEOUT_SECS), restart);
        let mut payload = download.unwrap().payload;
        if kill % 2 == 0 {
            // The client notices by itself.
            device.until_online().await.unwrap();
            payload += use_up(&net, &pass, device).await;
            assert!(net.used(&pass).await.unwrap() <= dollars * DOLLAR_BYTES);
            net.vpn("top-up 1").await.unwrap();
            dollars += 1;
            device.until_online().await.unwrap();
        }
        counted += if device.has_tunnel() { 0 } else { payload };
    }
    for device in devices.iter().filter(|device| device.has_tunnel()) {
        counted += device.counted().await.unwrap();
    }
    let paid: f64 = text(&net.vpn("close").await.unwrap(), "/paid").unwrap().parse().unwrap();
    // What was on its way at a kill, or answered a check, is not in these counts.
    let most = (counted + kills * 200_000) as f64 / DOLLAR_BYTES as f64;
    assert!(
        paid <= most.min(dollars as f64) && paid >= (dollars - 1) as f64 * 0.999,
        "{paid} for {counted} bytes"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn two_kills_cost_the_user_nothing() {
    survive(2).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes five minutes; `make soak PARTS=vpn` runs it"]
async fn twenty_kills_cost_the_user_nothing() {
    survive(20).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exit_waits_for_its_disk_and_then_serves_its_passes_again() {
    let mut net = start().await;
    net.buy("--limit 1").await.unwrap();
    let disk = net.exit.unmount().await.unwrap();
    // This fails if anything was written to the mount point.
    std::fs::rename(disk, net.exit.data()).unwrap();
    let ready = net.exit.ready_url();
    net.exit.daemon.as_mut().unwrap().ready(&ready, WAIT).await.unwrap();
    assert_eq!(net.exit.json("status").await.unwrap()["passes"][0]["state"], "active");
    net.socks("").await.unwrap().until_online().await.unwrap();
}
