//! Malicious or broken peers and visitors: their resources are limited, and others are still served.

use std::assert_matches;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use iono_identity::peer_client_config;
use iono_tunnel::wire::{Header, Kind, Message, Role};
use iono_tunnel::{Limits, State};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::task::JoinSet;
use tokio_rustls::client::TlsStream;

use crate::common::{
    self, Keys, Pair, client, echo, eventually, gateway, impatient_limits, limits, local, udp_echo, visit,
};

type Raw = TlsStream<TcpStream>;

/// A TLS connection with a light node's real key, over which the test sends arbitrary frames.
async fn raw(keys: &Keys, name: &str, gateway: SocketAddr) -> Raw {
    try_raw(keys, name, gateway).await.unwrap()
}

/// As [`raw`], but a gateway may give up on the handshake.
async fn try_raw(keys: &Keys, name: &str, gateway: SocketAddr) -> std::io::Result<Raw> {
    let protocols = vec![b"iono-tunnel/1".to_vec()];
    let config = peer_client_config(vec![keys.pin("gateway")], &keys.get(name), protocols).unwrap();
    let tcp = TcpStream::connect(gateway).await.unwrap();
    let address = rustls_pki_types::ServerName::IpAddress(gateway.ip().into());
    tokio_rustls::TlsConnector::from(Arc::new(config)).connect(address, tcp).await
}

async fn send(raw: &mut Raw, message: &Message) {
    raw.write_all(&message.frame().unwrap()).await.unwrap();
}

async fn receive(raw: &mut Raw) -> std::io::Result<Message> {
    let mut header = [0; Header::SIZE];
    raw.read_exact(&mut header).await?;
    let header = Header::decode(header).unwrap();
    let mut payload = vec![0; usize::from(header.length)];
    raw.read_exact(&mut payload).await?;
    Ok(Message::decode(header.kind, &payload).unwrap())
}

/// Opens a control connection with the key "other"; returns it with its epoch.
async fn control(keys: &Keys, gateway: SocketAddr) -> (Raw, u64) {
    let mut raw = raw(keys, "other", gateway).await;
    send(&mut raw, &Message::Hello(Role::Control { process: 1 })).await;
    let Message::Welcome { epoch, .. } = receive(&mut raw).await.unwrap() else { panic!("not welcome") };
    (raw, epoch)
}

/// Waits until the connection is closed, whatever is still sent before.
async fn assert_closed(raw: &mut Raw) {
    let mut rest = Vec::new();
    let end = tokio::time::timeout(common::TEST_TIMEOUT, raw.read_to_end(&mut rest)).await;
    assert!(end.is_ok(), "the connection is still open");
}

/// Checks that the well-behaved light node of `pair` is still served.
async fn honest_visit(pair: &Pair) {
    let port = pair.expose("echo").await;
    assert_eq!(visit(port.address(), b"hello").await.unwrap(), b"hello");
}

/// As [`honest_visit`], for limits so short that they may end an honest visit on a busy machine.
async fn patient_visit(pair: &Pair) {
    let port = pair.expose("echo").await;
    let start = Instant::now();
    while !visit(port.address(), b"hello").await.is_ok_and(|answer| answer == b"hello") {
        assert!(start.elapsed() < common::TEST_TIMEOUT, "nobody is served any more");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn another_key_than_the_pinned_one_gets_nowhere() {
    let keys = Keys::new();
    let (gateway, mut events) = gateway(&keys, local(), limits()).await;
    // An unregistered key is refused.
    let (stranger, _messages) = client(&keys, "stranger", gateway.address(), local(), limits());
    let mut state = stranger.state();
    let refused = state.wait_for(
        |state| matches!(state, State::Disconnected { why: Some(why) } if why.contains("not registered")),
    );
    tokio::time::timeout(common::TEST_TIMEOUT, refused).await.unwrap().unwrap();
    assert!(gateway.session(keys.pin("stranger")).is_none(), "nothing is kept of a stranger");
    assert!(events.try_recv().is_err());
    // The certificate of "client" with the private key of "stranger" is refused by TLS.
    let folder = tempfile::tempdir().unwrap();
    for name in ["client", "stranger"] {
        iono_identity::ServerIdentity::load_or_create(&folder.path().join(name)).unwrap();
    }
    let part = |name: &str, label: &str| {
        let text = std::fs::read_to_string(folder.path().join(name)).unwrap();
        let start = text.find(&format!("-----BEGIN {label}")).unwrap();
        let end = text.find(&format!("-----END {label}")).unwrap();
        text[start..end].to_owned() + &format!("-----END {label}-----\n")
    };
    let forged = part("client", "CERTIFICATE") + &part("stranger", "PRIVATE KEY");
    std::fs::write(folder.path().join("forged"), forged).unwrap();
    let forged = iono_identity::ServerIdentity::load_or_create(&folder.path().join("forged")).unwrap();
    assert!(
        peer_client_config(vec![keys.pin("gateway")], &forged, vec![]).is_err(),
        "rustls sees that key and certificate do not belong together"
    );
    // A client refuses a gateway with another key than the pinned one.
    let config =
        peer_client_config(vec![keys.pin("stranger")], &keys.get("client"), vec![b"iono-tunnel/1".to_vec()]);
    let tcp = TcpStream::connect(gateway.address()).await.unwrap();
    let name = rustls_pki_types::ServerName::IpAddress(gateway.address().ip().into());
    assert!(tokio_rustls::TlsConnector::from(Arc::new(config.unwrap())).connect(name, tcp).await.is_err());
}

/// A light node may open data connections only for its own control connection's epoch.
#[tokio::test(flavor = "multi_thread")]
async fn data_connections_of_others_are_refused() {
    let pair = Pair::new(echo().await, limits()).await;
    let (_control, epoch) = control(&pair.keys, pair.gateway.address()).await;
    for (name, epoch) in [("client", epoch), ("other", epoch.wrapping_add(1))] {
        let mut data = raw(&pair.keys, name, pair.gateway.address()).await;
        send(&mut data, &Message::Hello(Role::Data { epoch })).await;
        assert_closed(&mut data).await;
    }
    honest_visit(&pair).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_floods_connections_gets_no_more_than_its_share() {
    let few = Limits { streams: 8, idle_connections: 2, ..limits() };
    let pair = Pair::new(echo().await, few).await;
    let (_control, epoch) = control(&pair.keys, pair.gateway.address()).await;
    // The gateway says something only on the connections that it refuses.
    let mut goodbyes = JoinSet::new();
    for _ in 0..30 {
        let mut data = raw(&pair.keys, "other", pair.gateway.address()).await;
        send(&mut data, &Message::Hello(Role::Data { epoch })).await;
        goodbyes.spawn(async move { receive(&mut data).await });
    }
    for _ in 0..20 {
        let said = tokio::time::timeout(common::TEST_TIMEOUT, goodbyes.join_next()).await;
        let said = said.expect("more than its share").unwrap().unwrap();
        assert_matches!(said, Ok(Message::Goodbye { .. }));
    }
    let another = tokio::time::timeout(Duration::from_millis(500), goodbyes.join_next()).await;
    assert!(another.is_err(), "less than its share");
    honest_visit(&pair).await;
}

/// Partial, unexpected and oversized frames, and bytes that are not TLS.
#[tokio::test(flavor = "multi_thread")]
async fn peers_that_violate_the_protocol_are_disconnected() {
    let pair = Pair::new(echo().await, limits()).await;
    let gateway = pair.gateway.address();
    let frame = |kind, payload: &[u8]| Header::frame(kind, payload).unwrap();
    let odd = [
        frame(Kind::Data, b"data"),
        frame(Kind::Welcome, &[0; 18]),
        frame(Kind::Message, &[0; 16_385]),
        frame(Kind::Ping, &[0; 7]),
        vec![99, 0, 0, 0],
        // The frame is whole, so that it is not the wait for its rest that ends the connection.
        vec![Kind::Ping as u8, 1, 0, 8, 0, 0, 0, 0, 0, 0, 0, 0],
    ];
    for bytes in odd {
        let (mut control, _) = control(&pair.keys, gateway).await;
        control.write_all(&bytes).await.unwrap();
        assert_closed(&mut control).await;
    }
    // The rest of a partial frame is awaited for a limited time.
    let (mut half, _) = control(&pair.keys, gateway).await;
    half.write_all(&[Kind::Ping as u8, 0, 0]).await.unwrap();
    let mut noise = TcpStream::connect(gateway).await.unwrap();
    noise.write_all(&[0xff; 2_000]).await.unwrap();
    // A reset also closes the connection.
    let _ = tokio::time::timeout(common::TEST_TIMEOUT, noise.read_to_end(&mut Vec::new())).await.unwrap();
    assert_closed(&mut half).await;
    honest_visit(&pair).await;
}

/// The timeout of a handshake covers TLS and the whole first frame.
#[tokio::test(flavor = "multi_thread")]
async fn peers_that_do_not_finish_their_hello_are_disconnected() {
    let pair = Pair::new(echo().await, impatient_limits()).await;
    let gateway = pair.gateway.address();
    let mut silent = TcpStream::connect(gateway).await.unwrap();
    let mut unfinished: Vec<Raw> = Vec::new();
    let start = Instant::now();
    while unfinished.len() < 2 {
        assert!(start.elapsed() < common::TEST_TIMEOUT, "no TLS handshake succeeds");
        unfinished.extend(try_raw(&pair.keys, "client", gateway).await.ok());
    }
    // One sends a part of its hello, and the other nothing. An error means that the gateway has given up already.
    let _ = unfinished[0].write_all(&[Kind::Hello as u8]).await;
    for connection in &mut unfinished {
        assert_closed(connection).await;
    }
    // A reset also closes the connection.
    let _ = tokio::time::timeout(common::TEST_TIMEOUT, silent.read_to_end(&mut Vec::new())).await.unwrap();
    patient_visit(&pair).await;
}

/// A client accepts a stream and never reads: its visitor waits, the gateway buffers a bounded amount, others are
/// served.
#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_never_reads_holds_up_nobody_else() {
    let short = Limits { idle_timeout: Duration::from_millis(700), ..limits() };
    let pair = Pair::new(echo().await, short).await;
    let (_control, epoch) = control(&pair.keys, pair.gateway.address()).await;
    let mut data = raw(&pair.keys, "other", pair.gateway.address()).await;
    send(&mut data, &Message::Hello(Role::Data { epoch })).await;
    let session = pair.gateway.ensure_session(pair.keys.pin("other"));
    let listener = TcpListener::bind(local()).await.unwrap();
    let port = pair.gateway.expose_tcp(Arc::clone(&session), listener, "never").unwrap();
    let mut visitor = TcpStream::connect(port.address()).await.unwrap();
    let start = Instant::now();
    // Writes until the kernels' buffers are full and the stream is aborted.
    let chunk = vec![0; 1 << 16];
    let mut written = 0;
    while start.elapsed() < common::TEST_TIMEOUT {
        match tokio::time::timeout(Duration::from_secs(5), visitor.write(&chunk)).await {
            Ok(Ok(count)) => written += count,
            Ok(Err(_)) => break,
            Err(_) => {}
        }
    }
    assert!(start.elapsed() < common::TEST_TIMEOUT, "the stream was never given up");
    assert!(written < 64 << 20, "{written} bytes were taken from the visitor");
    patient_visit(&pair).await;
}

/// Of one visitor's 10,000 connections only the permitted number stays open, and another address is still served.
#[tokio::test(flavor = "multi_thread")]
async fn ten_thousand_connections_of_a_visitor_leave_room_for_others() {
    let few = Limits { streams: 64, waiting_visitors: 32, streams_per_visitor: 40, ..limits() };
    let pair = Pair::new(echo().await, few).await;
    let port = pair.expose("echo").await;
    let mut held = Vec::new();
    for _ in 0..10_000 {
        let Ok(mut stream) = TcpStream::connect(port.address()).await else { continue };
        let end = tokio::time::timeout(Duration::from_millis(20), stream.read(&mut [0])).await;
        // The echo service sends nothing first, so a completed read means that the connection was closed.
        match end {
            Ok(end) => assert!(!end.is_ok_and(|count| count > 0)),
            Err(_) => held.push(stream),
        }
        // A busy gateway closes a connection late, but long before an accepted one is idle.
        let since = Instant::now();
        while held.len() > 40 {
            assert!(since.elapsed() < common::TEST_TIMEOUT, "more than its share");
            tokio::time::sleep(Duration::from_millis(5)).await;
            held.retain(|stream| stream.try_read(&mut [0]).is_err_and(|e| e.kind() == ErrorKind::WouldBlock));
        }
    }
    let served = async {
        loop {
            let socket = tokio::net::TcpSocket::new_v4().unwrap();
            socket.bind("127.0.0.77:0".parse().unwrap()).unwrap();
            let mut answer = [0; 5];
            let answered = async {
                let mut other = socket.connect(port.address()).await?;
                other.write_all(b"hello").await?;
                other.read_exact(&mut answer).await
            };
            if answered.await.is_ok() {
                return answer;
            }
        }
    };
    assert_eq!(&tokio::time::timeout(common::TEST_TIMEOUT, served).await.unwrap(), b"hello");
}

/// Slow loris: visitors that send nothing are disconnected after the idle timeout.
#[tokio::test(flavor = "multi_thread")]
async fn silent_visitors_are_disconnected() {
    let short = Limits { idle_timeout: Duration::from_millis(500), ..limits() };
    let pair = Pair::new(echo().await, short).await;
    let port = pair.expose("echo").await;
    let mut silent = Vec::new();
    for _ in 0..50 {
        silent.push(TcpStream::connect(port.address()).await.unwrap());
    }
    for stream in &mut silent {
        let mut byte = [0];
        let end = tokio::time::timeout(common::TEST_TIMEOUT, stream.read(&mut byte)).await.unwrap();
        assert!(!end.is_ok_and(|count| count > 0));
    }
    patient_visit(&pair).await;
}

/// The answered visitor keeps its flow despite datagrams from thousands of addresses.
#[tokio::test(flavor = "multi_thread")]
async fn spoofed_datagrams_do_not_push_out_a_visitor() {
    let few = Limits { flows: 64, unanswered_flows: 16, ..limits() };
    // The service answers only "ping".
    let socket = UdpSocket::bind(local()).await.unwrap();
    let service = socket.local_addr().unwrap();
    tokio::spawn(async move {
        let mut buffer = [0; 64];
        while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
            if &buffer[..length] == b"ping" {
                let _ = socket.send_to(&from.port().to_be_bytes(), from).await;
            }
        }
    });
    let pair = Pair::new(service, few).await;
    let port = pair.expose_udp("ping").await;
    let visitor = UdpSocket::bind(local()).await.unwrap();
    visitor.connect(port.address()).await.unwrap();
    let first = ping(&visitor).await;
    for n in 0..2_000u32 {
        let ip = std::net::Ipv4Addr::from_bits(0x7f00_0100 + n % 250);
        let spoofed = UdpSocket::bind((ip, 0)).await.unwrap();
        spoofed.send_to(b"noise", port.address()).await.unwrap();
    }
    assert_eq!(ping(&visitor).await, first, "the same flow, so the same socket at the light node");
}

/// Sends until an answer arrives. It holds the port from which the light node sent the datagram to its service.
async fn ping(visitor: &UdpSocket) -> [u8; 2] {
    let mut answer = [0; 2];
    for _ in 0..40 {
        visitor.send(b"ping").await.unwrap();
        if let Ok(Ok(2)) = tokio::time::timeout(Duration::from_millis(500), visitor.recv(&mut answer)).await {
            return answer;
        }
    }
    panic!("no answer");
}

/// Unfinished handshakes are limited per address and in time.
#[tokio::test(flavor = "multi_thread")]
async fn half_open_connections_do_not_block_other_clients() {
    let few = Limits { handshakes: 64, handshakes_per_address: 16, ..impatient_limits() };
    let keys = Keys::new();
    let (gateway, _events) = gateway(&keys, local(), few.clone()).await;
    let mut flood = Vec::new();
    for _ in 0..500 {
        flood.push(TcpStream::connect(gateway.address()).await.unwrap());
    }
    let (client, _messages) = client(&keys, "client", gateway.address(), udp_echo().await, few);
    common::connected(&client).await;
    eventually("a session", || {
        gateway.session(keys.pin("client")).is_some_and(|session| session.address().is_some())
    })
    .await;
}
