//! No user and no stranger takes an exit away from the others, or spends another's pass.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use iono_e2e::cli::number;
use iono_e2e::vpn::{EXIT, Host, RESOLVER, SITE_NAME};
use iono_testkit::eventually;
use shadowsocks::config::ServerType;
use shadowsocks::context::Context;
use shadowsocks::{ProxyClientStream, ServerConfig};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpSocket, UdpSocket};
use tokio::task::JoinSet;

use crate::vpn::start;

/// Gives a host a resolver that never answers for names with `silent`, until the result is dropped.
fn ignore_silent_names(host: &Host) -> JoinSet<()> {
    let [front, back] = ["127.0.0.1:53", "0.0.0.0:0"].map(|address| {
        let socket = host.namespace.run(move || std::net::UdpSocket::bind(address)).unwrap();
        socket.set_nonblocking(true).unwrap();
        UdpSocket::from_std(socket).unwrap()
    });
    let settings = "nameserver 127.0.0.1\noptions timeout:30 attempts:1\n";
    std::fs::write(host.enter().with_file_name("resolv.conf"), settings).unwrap();
    let mut task = JoinSet::new();
    task.spawn(async move {
        let mut message = [0; 1_500];
        while let Ok((length, asker)) = front.recv_from(&mut message).await {
            if !message[..length].windows(6).any(|part| part == b"silent") {
                back.send_to(&message[..length], (RESOLVER, 53)).await.unwrap();
                let length = back.recv(&mut message).await.unwrap();
                front.send_to(&message[..length], asker).await.unwrap();
            }
        }
    });
    task
}

#[tokio::test(flavor = "multi_thread")]
async fn unanswered_names_of_one_pass_do_not_hold_up_another() {
    let net = start().await;
    let _resolver = ignore_silent_names(&net.exit_host);
    let (busy, quiet) = (net.buy("--limit 1").await.unwrap(), net.buy("--limit 1").await.unwrap());
    let _socks = net.socks(&format!("--pass {busy}")).await.unwrap();
    let other = net.connect(&quiet, "other", "shadowsocks").await.unwrap();
    let request = format!("--max-time 25 {SITE_NAME}/1");
    other.curl(&request).await.unwrap();

    // Within the pass's rate of new connections.
    for _ in 0..600 {
        let socket = net.user_host.namespace.run(TcpSocket::new_v4).unwrap();
        let mut program = socket.connect((Ipv4Addr::LOCALHOST, 1_080).into()).await.unwrap();
        program.write_all(b"\x05\x01\x00\x05\x01\x00\x03\x0bsilent.test\x00\x50x").await.unwrap();
        program.read_exact(&mut [0; 12]).await.unwrap();
        tokio::time::sleep(Duration::from_millis(4)).await;
    }
    other.until_online().await.unwrap();
    other.curl(&request).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn strangers_of_one_ipv6_network_share_a_limit() {
    let net = start().await;
    let pass = net.buy("--limit 1").await.unwrap();
    let profile = std::fs::read(net.add_device(&pass, "phone", "shadowsocks").await.unwrap()).unwrap();
    let port = number(&serde_json::from_slice(&profile).unwrap(), "/server_port").unwrap();
    let exit: SocketAddr = format!("[{}]:{port}", EXIT[1]).parse().unwrap();

    // The user's machine has this network.
    let mut connections = Vec::new();
    for address in ["2a00:45:1:2::a", "2a00:45:1:2::b", "2a00:45:1:2::c"] {
        net.user_host.sh(&format!("ip address add {address}/64 dev wan nodad")).await.unwrap();
        for _ in 0..200 {
            let socket = net.user_host.namespace.run(TcpSocket::new_v6).unwrap();
            socket.bind(SocketAddr::new(address.parse().unwrap(), 0)).unwrap();
            connections.push(socket.connect(exit).await.unwrap());
        }
    }
    let list = format!("ss -Htn state established sport = :{port}");
    let held = async || net.exit_host.sh(&list).await.unwrap().lines().count();
    // Less than a handshake may take.
    let is_limited = async || (held().await <= 256).then_some(());
    let limited = eventually("the limit", Duration::from_secs(8), is_limited).await;
    assert!(limited.is_ok(), "the exit holds {} of {}", held().await, connections.len());
}

/// Debian's client lacks the ciphers of 2022, so this is the library's.
#[tokio::test(flavor = "multi_thread")]
async fn a_recorded_connection_cannot_be_repeated_at_the_cost_of_its_pass() {
    let net = start().await;
    let pass = net.buy("--limit 1").await.unwrap();
    for (done, protocol) in (1..).zip(["shadowsocks", "shadowsocks-2022"]) {
        let profile = net.vpn(&format!("device add {protocol} --{protocol} --qr")).await.unwrap();
        let server = ServerConfig::from_url(profile["link"].as_str().unwrap()).unwrap();
        let (context, target) = (Context::new_shared(ServerType::Local), (SITE_NAME.to_owned(), 80));
        let mut recorder =
            ProxyClientStream::from_stream(context, std::io::Cursor::new(Vec::new()), &server, target);
        recorder.write_all(b"GET /100000 HTTP/1.1\r\n\r\n").await.unwrap();
        let send = async || {
            let socket = net.user_host.namespace.run(TcpSocket::new_v4).unwrap();
            let mut exit = socket.connect(server.addr().to_string().parse().unwrap()).await.unwrap();
            exit.write_all(recorder.get_ref().get_ref()).await.unwrap();
            exit.read_to_end(&mut Vec::new()).await.unwrap_or(0)
        };
        net.until_state(&pass, "active").await.unwrap();
        assert_eq!((send().await / 100_000, send().await), (1, 0), "{protocol}");
        assert_eq!(net.used(&pass).await.unwrap() / 100_000, done);
    }
}
