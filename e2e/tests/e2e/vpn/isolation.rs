//! What a device can reach. Each target that it must not reach has a server, which the exit's host does reach.

use futures::future::join_all;
use iono_e2e::vpn::{Connected, EXIT, NEIGHBOUR, RESOLVER, SITE, SITE_NAME, VpnNetwork, WAIT, serve_site};
use iono_testkit::eventually;
use nix::sys::signal::Signal;

use crate::vpn::start;

/// The exit's host in its private network, and on its link to the tunnels.
const HOST: [&str; 5] =
    ["192.168.50.1", "fd00:50::1", "2a00:45:50::1", "198.18.213.1", "fd69:6f6e:6f00:12::1"];

fn url(address: &str) -> String {
    if address.contains(':') { format!("[{address}]") } else { address.to_owned() }
}

async fn reached(device: &Connected, targets: &[String]) -> Vec<String> {
    // OpenVPN routes the exit's own address past the tunnel.
    let options = device.interface().await.map(|name| format!("--interface {name}")).unwrap_or_default();
    let reach = async |target: &String| {
        device.curl(&format!("{options} --max-time 3 {target}")).await.ok().map(|_| target.clone())
    };
    join_all(targets.iter().map(reach)).await.into_iter().flatten().collect()
}

/// A command that runs `nft` in the namespace of the tunnels.
pub(crate) fn nft_inside(net: &VpnNetwork) -> String {
    let pid = net.exit.daemon.as_ref().unwrap().pid().unwrap();
    let link = |task: &std::path::Path| std::fs::read_link(task.join("ns/net")).ok();
    let host = link(format!("/proc/{pid}").as_ref());
    let mut tasks = std::fs::read_dir(format!("/proc/{pid}/task")).unwrap().map(|task| task.unwrap().path());
    format!(
        "nsenter --net={}/ns/net nft",
        tasks.find(|task| link(task).is_some_and(|own| Some(own) != host)).unwrap().display()
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_device_reaches_only_the_internet_also_without_the_firewall_and_nothing_once_it_is_removed() {
    let net = start().await;
    let (pass, other_pass) = (net.buy("--limit 1").await.unwrap(), net.buy("--limit 1").await.unwrap());
    let protocols = ["wireguard", "openvpn", "shadowsocks"];
    let connected = join_all(
        protocols.map(|protocol| net.connect(&pass, protocol, protocol)).into_iter().chain([net.connect(
            &other_pass,
            "other",
            "wireguard",
        )]),
    );
    let mut devices: Vec<Connected> = connected.await.into_iter().map(Result::unwrap).collect();
    let other = devices.pop().unwrap();
    let hosts =
        [(&net.exit_host, 80), (&net.internet.neighbour, 80), (&other.host, 80), (&net.internet.router, 25)];
    let _servers = hosts.map(|(host, port)| serve_site(host, port).unwrap());
    let mut targets: Vec<String> =
        [&EXIT[..], &HOST, &NEIGHBOUR, &["inside.test"]].concat().into_iter().map(url).collect();
    targets.extend([format!("{}:25", SITE[0]), format!("[{}]:25", SITE[1]), format!("[::ffff:{}]", EXIT[0])]);
    for target in &targets {
        net.exit_host.sh(&format!("curl --silent --globoff --max-time 60 {target}")).await.unwrap();
    }
    targets.extend(other.addresses().await.unwrap().iter().map(|address| url(address)));
    for device in &devices {
        assert_eq!(reached(device, &targets).await, [""; 0]);
    }
    assert_eq!(
        reached(&devices[2], &["--noproxy none localhost".into(), "--noproxy none [::1]".into()]).await,
        [""; 0]
    );

    // UDP through Shadowsocks.
    let profile = net.network.dir().join("shadowsocks.conf");
    let _relay = devices[2]
        .host
        .spawn(&format!("exec ss-tunnel -c {} -U -l 5353 -L {RESOLVER}:53", profile.display()))
        .unwrap();
    let lookup = format!("busybox nslookup -type=a {SITE_NAME} 127.0.0.1:5353 | grep {}", SITE[0]);
    eventually("an answer by UDP", WAIT, async || devices[2].host.sh(&lookup).await.ok()).await.unwrap();

    let (daemon, inside) = (net.exit.daemon.as_ref().unwrap(), nft_inside(&net));
    daemon.signal(Signal::SIGSTOP).unwrap();
    for (flush, target) in [("nft", SITE[0]), (&inside, SITE[1])] {
        net.exit_host.sh(&format!("{flush} flush ruleset")).await.unwrap();
        targets.push(url(target));
        assert_eq!(reached(&devices[0], &targets).await, [""; 0], "{flush}");
    }
    daemon.signal(Signal::SIGCONT).unwrap();
    for device in &devices {
        device.until_online().await.unwrap();
    }
    assert_eq!(net.exit_log().matches("they are restored").count(), 2, "{}", net.exit_log());

    for (name, device) in protocols.into_iter().zip(&mut devices) {
        net.vpn(&format!("device remove {name} --pass {pass}")).await.unwrap();
        assert!(!device.is_online().await, "{name}");
        device.restart().await.unwrap();
    }
    devices[1].client.logged("AUTH_FAILED", WAIT).await.unwrap();
    assert_eq!(join_all(devices.iter().map(Connected::is_online)).await, [false; 3]);
    other.until_online().await.unwrap();

    let add = async |name| {
        net.user
            .output(&["vpn", "device", "add", name, "--wireguard", "--pass", &pass, "--out", "-"])
            .await
            .unwrap()
    };
    let (quoted, split) = (add("Ann's \"phone\"; $(id)").await, add("a\nPostUp = id").await);
    assert!(quoted.status.success() && !String::from_utf8_lossy(&quoted.stdout).contains("id)"));
    assert!(split.status.code() == Some(2) && String::from_utf8_lossy(&split.stderr).contains("no line end"));
    assert_eq!(net.status(&pass).await.unwrap()["devices"][0]["name"], "Ann's \"phone\"; $(id)");
}
