//! An exit with `exit.tunnels = false`, as the devnet runs it.

use iono_e2e::vpn::{EXIT, NEIGHBOUR, SITE, WAIT, serve_site};

use crate::vpn::start;

#[tokio::test(flavor = "multi_thread")]
async fn an_exit_without_tunnels_serves_and_filters_socks_and_leaves_its_machine_alone() {
    let mut net = start().await;
    let first_exit = net.exit.daemon.as_mut().unwrap();
    // Unlike a kill, this lets it remove its firewall rules.
    first_exit.terminate(WAIT).await.unwrap();
    net.exit_host.sh("echo 0 >/proc/sys/net/ipv4/ip_forward").await.unwrap();
    net.exit.set("exit.tunnels", "false").unwrap();
    net.exit.set("exit.outgoing_ipv4", "'0.0.0.0'").unwrap();
    net.exit.start(None).await.unwrap();
    net.exit.json("check").await.unwrap();

    let pass = net.buy("--limit 1").await.unwrap();
    for protocol in ["wireguard", "openvpn"] {
        let refusal = net.add_device(&pass, protocol, protocol).await.unwrap_err();
        assert!(format!("{refusal:#}").contains("neither WireGuard nor OpenVPN"), "{refusal:#}");
    }
    let socks = net.socks("").await.unwrap();
    socks.until_online().await.unwrap();
    assert_eq!(socks.curl(SITE[0]).await.unwrap(), EXIT[0]);
    assert!(net.used(&pass).await.unwrap() > 0);

    let _on_the_exit = serve_site(&net.exit_host, 80).unwrap();
    let _on_its_neighbour = serve_site(&net.internet.neighbour, 80).unwrap();
    for target in [EXIT[0], NEIGHBOUR[0]] {
        net.exit_host.sh(&format!("curl --silent --max-time 60 {target}")).await.unwrap();
        assert!(socks.curl(&format!("--max-time 60 {target}")).await.is_err(), "{target}");
    }
    let tables = net.exit_host.sh("nft list tables").await.unwrap();
    assert!(!tables.contains("iono_vpn"), "{tables}");
}
