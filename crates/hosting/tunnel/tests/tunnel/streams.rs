//! Behaviour of streams: complete data in order, half-close in both directions, resets, reuse of data connections,
//! traffic counters, messages, and version negotiation.

use std::assert_matches;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use iono_identity::{peer_client_config, peer_server_config};
use iono_tunnel::wire::{Open, Purpose};
use iono_tunnel::{Event, Limits, State};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::task::JoinSet;

use crate::common::{
    self, ManualService, Pair, client, connected, echo, eventually, gateway, gateway_with, limits, local,
    udp_echo, visit,
};

/// More than the buffers of one connection hold, and less than those of all connections on the way to a visitor.
const LARGE_ANSWER: usize = 6 << 20;

#[tokio::test(flavor = "multi_thread")]
async fn a_hundred_visitors_get_every_byte_back() {
    let pair = Pair::new(echo().await, limits()).await;
    let port = pair.expose("echo").await;
    let mut visitors = JoinSet::new();
    for n in 0..100u32 {
        let address = port.address();
        visitors.spawn(async move {
            let data: Vec<u8> = (0..(n * 3_001)).map(|i| (i ^ n) as u8).collect();
            assert!(visit(address, &data).await.unwrap() == data, "visitor {n}");
            data.len() as u64
        });
    }
    let mut total = 0;
    while let Some(length) = visitors.join_next().await {
        total += length.unwrap();
    }
    // Both ends counted the same.
    let (ours, theirs) = (pair.session.traffic(), pair.client.traffic());
    eventually("equal counters", || ours.received() == total && theirs.received() == total).await;
    assert_eq!((ours.sent(), theirs.sent()), (total, total));
}

#[tokio::test(flavor = "multi_thread")]
async fn pings_carry_the_counters_to_the_other_end() {
    let quick = Limits { ping_interval: Duration::from_millis(100), ..limits() };
    let pair = Pair::new(echo().await, quick).await;
    let port = pair.expose("echo").await;
    visit(port.address(), &[7; 100_000]).await.unwrap();
    let (ours, theirs) = (pair.session.traffic(), pair.client.traffic());
    // After a pause in the traffic, only a new stream brings the next ping soon. An empty one changes no counter.
    let start = Instant::now();
    while ours.confirmed() != 100_000 || theirs.confirmed() != 100_000 {
        assert!(start.elapsed() < common::TEST_TIMEOUT, "the counters are never confirmed");
        let _ = visit(port.address(), b"").await;
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    let state = pair.client.state();
    // Pings this frequent go unanswered on a busy machine, and the client then connects again.
    let has_same_id = || {
        let expected = pair.session.traffic_id();
        matches!(&*state.borrow(), State::Connected { traffic_id } if *traffic_id == expected)
    };
    eventually("the same id of the counters at both ends", has_same_id).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_half_closes_by_itself() {
    // The service ends first and goes on reading.
    let stage = ManualService::new(limits()).await;
    let (mut visitor, mut service) = stage.connect().await;
    service.write_all(b"all I have").await.unwrap();
    service.shutdown().await.unwrap();
    let mut text = String::new();
    visitor.read_to_string(&mut text).await.unwrap();
    assert_eq!(text, "all I have");
    visitor.write_all(b"still here").await.unwrap();
    visitor.shutdown().await.unwrap();
    let mut text = String::new();
    service.read_to_string(&mut text).await.unwrap();
    assert_eq!(text, "still here");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_aborted_stream_does_not_look_complete() {
    let stage = ManualService::new(limits()).await;
    // The service resets its connection: the visitor sees a reset, not a normal end.
    let (mut visitor, mut service) = stage.connect().await;
    service.write_all(b"half of").await.unwrap();
    let mut half = [0; 7];
    visitor.read_exact(&mut half).await.unwrap();
    service.set_zero_linger().unwrap();
    drop(service);
    assert!(visitor.read(&mut half).await.is_err());
    // The visitor resets its connection: the service sees an error too.
    let (mut visitor, mut service) = stage.connect().await;
    visitor.write_all(b"half of").await.unwrap();
    service.read_exact(&mut half).await.unwrap();
    visitor.set_zero_linger().unwrap();
    drop(visitor);
    assert!(service.read(&mut half).await.is_err());
    // The data connection is still usable.
    drop(service);
    let (mut visitor, mut service) = stage.connect().await;
    service.write_all(b"another").await.unwrap();
    visitor.read_exact(&mut half).await.unwrap();
    assert_eq!(&half, b"another");
}

/// Visitors disconnect repeatedly in the middle of a download, some after a half-close. The data connection is
/// reused, and no data of one stream appears in another.
#[tokio::test(flavor = "multi_thread")]
async fn visitors_that_leave_early_leave_nothing_behind() {
    let listener = TcpListener::bind(local()).await.unwrap();
    let service = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                let mut mark = [0; 1];
                if stream.read_exact(&mut mark).await.is_ok() {
                    while stream.write_all(&[mark[0]; 10_000]).await.is_ok() {}
                }
            });
        }
    });
    let pair = Pair::new(service, limits()).await;
    let port = pair.expose("endless").await;
    for n in 0..60u8 {
        let mut visitor = TcpStream::connect(port.address()).await.unwrap();
        visitor.write_all(&[n]).await.unwrap();
        if n % 3 == 0 {
            visitor.shutdown().await.unwrap();
        }
        let mut data = vec![0; 50_000];
        tokio::time::timeout(common::TEST_TIMEOUT, visitor.read_exact(&mut data)).await.unwrap().unwrap();
        assert!(data.iter().all(|byte| *byte == n), "stream {n}");
    }
}

/// A service finishes its direction and resets the connection while the visitor still sends. The next visitor,
/// which gets the same data connection, must not be affected.
#[tokio::test(flavor = "multi_thread")]
async fn a_late_reset_by_the_service_does_not_affect_the_next_visitor() {
    let stage = ManualService::new(limits()).await;
    for n in 0..100u8 {
        let (mut visitor, mut service) = stage.connect().await;
        service.shutdown().await.unwrap();
        assert_eq!(visitor.read(&mut [0; 1]).await.unwrap(), 0);
        service.set_zero_linger().unwrap();
        drop(service);
        visitor.write_all(&[n; 20_000]).await.unwrap();
        drop(visitor);

        let mut next = TcpStream::connect(stage.port.address()).await.unwrap();
        let served = async {
            let (mut service, _) = stage.listener.accept().await?;
            next.write_all(&[n]).await?;
            let mut got = [0; 1];
            service.read_exact(&mut got).await?;
            service.write_all(&got).await?;
            next.read_exact(&mut got).await?;
            std::io::Result::Ok(got)
        };
        let served = tokio::time::timeout(common::TEST_TIMEOUT, served).await;
        assert_eq!(served.expect("nobody came to the service").unwrap(), [n]);
    }
}

/// A visitor that reads nothing for too long is disconnected with an error, so that it can tell that data is
/// missing.
#[tokio::test(flavor = "multi_thread")]
async fn a_truncated_answer_does_not_look_complete() {
    let idle = Limits { idle_timeout: Duration::from_secs(1), ..limits() };
    let stage = ManualService::new(idle).await;
    let start = Instant::now();
    // The service has to send everything and finish before the visitor reads. On a busy machine the stream may be
    // given up earlier, which shows nothing.
    let (mut visitor, _service) = loop {
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.set_recv_buffer_size(4_096).unwrap();
        let mut visitor = socket.connect(stage.port.address()).await.unwrap();
        visitor.shutdown().await.unwrap();
        let (mut service, _) = stage.listener.accept().await.unwrap();
        if service.write_all(&[1; LARGE_ANSWER]).await.is_ok() && service.shutdown().await.is_ok() {
            break (visitor, service);
        }
        assert!(start.elapsed() < common::TEST_TIMEOUT, "the service never gets rid of its answer");
    };
    // A connection that was reset has no peer. Reading would keep the stream from being idle.
    eventually("the reset of the visitor's connection", || visitor.peer_addr().is_err()).await;
    let mut got = Vec::new();
    let read = tokio::time::timeout(common::TEST_TIMEOUT, visitor.read_to_end(&mut got)).await.unwrap();
    assert!(got.len() < LARGE_ANSWER, "the visitor was given everything: this shows nothing");
    assert!(read.is_err(), "{} of {LARGE_ANSWER} bytes look like all of them", got.len());
}

/// A visitor that still sends gets an error after the service finished its direction and reset the connection.
#[tokio::test(flavor = "multi_thread")]
async fn a_late_reset_reaches_the_visitor() {
    let stage = ManualService::new(limits()).await;
    let (mut visitor, mut service) = stage.connect().await;
    service.shutdown().await.unwrap();
    assert_eq!(visitor.read(&mut [0; 1]).await.unwrap(), 0);
    service.set_zero_linger().unwrap();
    drop(service);
    let told = async { while visitor.write_all(&[1; 10_000]).await.is_ok() {} };
    tokio::time::timeout(common::TEST_TIMEOUT, told).await.expect("the visitor is never told");
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_to_unavailable_services_fail_at_once() {
    // A port that is bound and does not listen refuses connections, and no other test can take it.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(local()).unwrap();
    let pair = Pair::new(closed.local_addr().unwrap(), limits()).await;
    for service in ["nobody listens", "nothing"] {
        let port = pair.expose(service).await;
        assert!(visit(port.address(), b"hello").await.is_err(), "{service}");
    }
    let unknown = Open { purpose: Purpose::Tcp, service: String::new(), visitor: local() };
    assert!(pair.session.connect(&unknown).await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stream_from_connect_works_in_both_directions() {
    let pair = Pair::new(echo().await, limits()).await;
    let open = Open { purpose: Purpose::Control, service: "echo".to_owned(), visitor: local() };
    let mut stream = pair.session.connect(&open).await.unwrap();
    stream.write_all(b"anybody there?").await.unwrap();
    stream.shutdown().await.unwrap();
    let mut text = String::new();
    stream.read_to_string(&mut text).await.unwrap();
    assert_eq!(text, "anybody there?");
}

#[tokio::test(flavor = "multi_thread")]
async fn datagrams_find_their_visitors() {
    let pair = Pair::new(udp_echo().await, limits()).await;
    let port = pair.expose_udp("echo").await;
    let mut sockets = Vec::new();
    for _ in 0..5 {
        let socket = UdpSocket::bind(local()).await.unwrap();
        socket.connect(port.address()).await.unwrap();
        sockets.push(socket);
    }
    let mut buffer = vec![0; 65_536];
    for round in 0..3usize {
        for (n, socket) in sockets.iter().enumerate() {
            let datagram = vec![u8::try_from(n).unwrap(); 1 + n * 9_000 + round];
            // Datagrams may be lost, so each is sent again until an answer arrives.
            let mut answer = None;
            for _ in 0..20 {
                socket.send(&datagram).await.unwrap();
                let wait = Duration::from_millis(500);
                if let Ok(Ok(length)) = tokio::time::timeout(wait, socket.recv(&mut buffer)).await {
                    answer = Some(buffer[..length].to_vec());
                    break;
                }
            }
            assert_eq!(answer.map(|answer| answer[0]), Some(datagram[0]), "visitor {n}");
        }
    }
}

/// Syslog, statsd and many games only send. The service must still see one address per visitor.
#[tokio::test(flavor = "multi_thread")]
async fn a_flow_without_answers_keeps_its_port() {
    let service = UdpSocket::bind(local()).await.unwrap();
    let idle = Duration::from_millis(500);
    let pair = Pair::new(service.local_addr().unwrap(), Limits { flow_idle_timeout: idle, ..limits() }).await;
    let port = pair.expose_udp("log").await;
    let visitor = UdpSocket::bind(local()).await.unwrap();
    visitor.connect(port.address()).await.unwrap();
    let start = Instant::now();
    let sending = async {
        loop {
            let sent_ms = start.elapsed().as_millis();
            visitor.send(&sent_ms.to_be_bytes()).await.unwrap();
            tokio::time::sleep(idle / 10).await;
        }
    };
    let receive = async || {
        let mut line = [0; 16];
        let (_, from) = service.recv_from(&mut line).await.unwrap();
        (from, u128::from_be_bytes(line))
    };
    let listening = async {
        let (mut address, mut previous_sent_ms) = receive().await;
        // Forty lines span four timeouts.
        let mut lines_from_address = 0;
        while lines_from_address < 40 {
            let (from, sent_ms) = receive().await;
            if from != address {
                // A busy machine can hold up the lines for so long that the flow ends rightly.
                let pause_ms = start.elapsed().as_millis() - previous_sent_ms;
                assert!(pause_ms >= idle.as_millis() / 2, "another port after a pause of {pause_ms} ms");
                address = from;
                lines_from_address = 0;
            }
            lines_from_address += 1;
            previous_sent_ms = sent_ms;
        }
    };
    tokio::select! { () = sending => {}, () = listening => {} }
}

/// When the connection is closed at once, no time counts as unreachable.
#[tokio::test(flavor = "multi_thread")]
async fn a_light_node_that_crashed_was_reachable_until_then() {
    let mut pair = Pair::new(echo().await, limits()).await;
    assert_matches!(pair.events.recv().await, Some(Event::Connected { .. }));
    drop(pair.client);
    let Some(Event::Disconnected { unreachable_for, .. }) = pair.events.recv().await else {
        panic!("no loss")
    };
    assert_eq!(unreachable_for, Duration::ZERO);
}

#[tokio::test(flavor = "multi_thread")]
async fn daemons_talk_to_each_other() {
    let mut pair = Pair::new(echo().await, limits()).await;
    pair.client.send("price 3".into()).unwrap();
    let Some(Event::Connected { pin, .. }) = pair.events.recv().await else { panic!("no arrival") };
    assert_eq!(pair.events.recv().await, Some(Event::Message { pin, bytes: "price 3".into() }));
    pair.session.send("will you run it?".into()).unwrap();
    assert_eq!(pair.messages.recv().await.unwrap(), "will you run it?");
    assert!(pair.client.send(vec![0; 16_385].into()).is_err());
    pair.client.drain(common::TEST_TIMEOUT).await;
    assert_matches!(pair.events.recv().await, Some(Event::Disconnected { pin: lost, .. }) if lost == pin);
    assert!(pair.session.send("anybody?".into()).is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_that_restarts_is_found_again_and_streams_end_in_order() {
    let pair = Pair::new(echo().await, limits()).await;
    let port = pair.expose("echo").await;
    let mut visitor = TcpStream::connect(port.address()).await.unwrap();
    visitor.write_all(b"one").await.unwrap();
    let mut buffer = [0; 3];
    visitor.read_exact(&mut buffer).await.unwrap();
    let (address, keys) = (pair.gateway.address(), pair.keys);
    let first = pair.gateway;
    let draining = tokio::spawn(async move { first.drain(common::TEST_TIMEOUT).await });
    // The open stream still works while the gateway drains.
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert!(pair.session.address().is_some(), "the light node stays while a visitor may need it");
    visitor.write_all(b"two").await.unwrap();
    visitor.read_exact(&mut buffer).await.unwrap();
    drop(visitor);
    draining.await.unwrap();
    let (second, _events) = gateway(&keys, address, limits()).await;
    let session = second.ensure_session(keys.pin("client"));
    eventually("the client's return", || session.address().is_some()).await;
    connected(&pair.client).await;
}

/// Unregistered clients must wait half a minute, but not those that came before the gateway had read the registry.
#[tokio::test(flavor = "multi_thread")]
async fn a_gateway_that_does_not_know_its_light_nodes_yet_has_them_soon() {
    let keys = common::Keys::new();
    let known = Arc::new(OnceLock::new());
    let admission = Arc::clone(&known);
    let admission = Arc::new(move |_| admission.get().copied());
    let (gateway, _events) = gateway_with(&keys, local(), limits(), admission).await;
    let (client, _messages) = client(&keys, "client", gateway.address(), local(), limits());
    let mut state = client.state();
    let early = state.wait_for(
        |state| matches!(state, State::Disconnected { why: Some(why) } if why.contains("does not know its light nodes yet")),
    );
    tokio::time::timeout(common::TEST_TIMEOUT, early).await.unwrap().unwrap();
    known.set(true).unwrap();
    connected(&client).await;
}

/// When two processes use the same key, the newer one replaces the older, which waits before it reconnects.
#[tokio::test(flavor = "multi_thread")]
async fn the_second_with_a_key_takes_over() {
    let pair = Pair::new(echo().await, limits()).await;
    let before = pair.session.traffic_id();
    let service = echo().await;
    let (second, _messages) = client(&pair.keys, "client", pair.gateway.address(), service, limits());
    connected(&second).await;
    let mut state = pair.client.state();
    let away = state.wait_for(
        |state| matches!(state, State::Disconnected { why: Some(why) } if why.contains("same key")),
    );
    tokio::time::timeout(common::TEST_TIMEOUT, away).await.unwrap().unwrap();
    assert!(pair.session.address().is_some());
    assert_ne!(pair.session.traffic_id(), before, "another process, other counters");
}

/// Does a TLS handshake with a gateway that should have the key `name`, and returns the protocol; `None` when it
/// fails.
async fn handshake(
    keys: &common::Keys,
    name: &str,
    gateway: SocketAddr,
    protocols: &[&str],
) -> Option<Vec<u8>> {
    let protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
    let config = peer_client_config(vec![keys.pin(name)], &keys.get("client"), protocols).unwrap();
    let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
    let tcp = TcpStream::connect(gateway).await.unwrap();
    let name = rustls_pki_types::ServerName::IpAddress(gateway.ip().into());
    let tls = connector.connect(name, tcp).await.ok()?;
    tls.get_ref().1.alpn_protocol().map(<[u8]>::to_vec)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gateways_new_key_is_shown_to_new_connections() {
    let pair = Pair::new(echo().await, limits()).await;
    pair.gateway.use_identity(&pair.keys.get("next")).unwrap();
    for (name, is_shown) in [("next", true), ("gateway", false)] {
        let protocol = handshake(&pair.keys, name, pair.gateway.address(), &["iono-tunnel/1"]).await;
        assert_eq!(protocol.is_some(), is_shown, "{name}");
    }
    assert!(pair.session.address().is_some(), "the light node is still connected");
}

/// ALPN selects the common version; without one the TLS handshake fails.
#[tokio::test]
async fn versions_are_negotiated() {
    let keys = common::Keys::new();
    let (gateway, _events) = gateway(&keys, local(), limits()).await;
    let agreed = handshake(&keys, "gateway", gateway.address(), &["iono-tunnel/9", "iono-tunnel/1"]).await;
    assert_eq!(agreed.unwrap(), b"iono-tunnel/1");
    assert_eq!(handshake(&keys, "gateway", gateway.address(), &["iono-tunnel/9"]).await, None);
    // A gateway of another version: the client reports the reason and keeps trying.
    let listener = TcpListener::bind(local()).await.unwrap();
    let address = listener.local_addr().unwrap();
    let config = peer_server_config(&keys.get("gateway"), vec![b"iono-tunnel/9".to_vec()]).unwrap();
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config));
    tokio::spawn(async move {
        while let Ok((tcp, _)) = listener.accept().await {
            let _ = acceptor.accept(tcp).await;
        }
    });
    let (client, _messages) = client(&keys, "client", address, local(), limits());
    let mut state = client.state();
    let why = state.wait_for(
        |state| matches!(state, State::Disconnected { why: Some(why) } if why.contains("this release")),
    );
    tokio::time::timeout(common::TEST_TIMEOUT, why).await.unwrap().unwrap();
}
