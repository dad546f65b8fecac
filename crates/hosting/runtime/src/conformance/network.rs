//! Names, addresses, and what must not be reached.

use std::net::Ipv4Addr;
use std::time::Duration;

use iono_primitives::LeaseId;
use iono_router::{Protocol as Transport, Route};
use tokio::net::{TcpListener, UdpSocket};

use super::support::{
    CommandOutput, PORT, TestRouter, eventually, log_text, replicas, run, shell, web, workload,
};
use super::{Harness, with_lease};
use crate::api::NoEndpointUpdater;
use crate::{Port, Protocol, Runtime};

/// The last line of the answer to a request to `http://{to}/` from a service, within two seconds. It uses `nc`: under
/// Debian's gVisor, `wget` fails when it reads after it has closed its side.
async fn call(runtime: &dyn Runtime, lease: LeaseId, from: &str, to: &str) -> CommandOutput {
    let (host, port) = to.split_once(':').unwrap_or((to, "80"));
    let line = format!(r#"answer=$(timeout 2 nc {host} {port}) && echo "$answer" | tail -n 1"#);
    run(runtime, lease, from, &line, "GET / HTTP/1.0\r\n\r\n").await
}

/// Retries until a service gets `body`: on a busy machine a connection may take more than two seconds.
async fn until_reached(runtime: &dyn Runtime, lease: LeaseId, from: &str, to: &str, body: &str) {
    eventually(&format!("{from} gets {body:?} from {to}"), async || {
        (call(runtime, lease, from, to).await.out == body).then_some(())
    })
    .await;
}

/// Two services reach each other by name, also if the name begins with a digit.
pub async fn services_find_each_other(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let line = format!("until wget -q -O - http://1st-web:{PORT}/; do sleep 0.1; done; exec sleep 1000");
        let client = shell(harness, "client", &line);
        let mut server = web(harness, "n1");
        server.name = "1st-web".to_owned();
        let runtime = harness.runtime();
        runtime.apply(&workload(lease, vec![server, client]), &NoEndpointUpdater).await.expect("applied");
        eventually("the client's log shows the server's answer", async || {
            log_text(&*runtime, lease, "client").await.contains("body-n1").then_some(())
        })
        .await;
    })
    .await;
}

/// A port is reached at its external number, and only by the services that it is exposed to. This holds after
/// updates and restarts and with a new runtime.
pub async fn services_reach_what_is_exposed_to_them(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        let line = format!(
            "mkdir -p /www; echo hello > /www/index.html; httpd -p 9090 -h /www; exec httpd -f -p {PORT} -h /www"
        );
        let mut db = shell(harness, "db", &line);
        db.replicas = 2;
        db.ports = vec![Port { external: 80, to: vec!["web".to_owned()], ..Port::new(PORT, Protocol::Tcp) }];
        let idle = |name: &str, time: &str| shell(harness, name, &format!("exec sleep {time}"));
        let first = workload(lease, vec![db.clone(), idle("web", "1000"), idle("other", "1000")]);
        runtime.apply(&first, &NoEndpointUpdater).await.expect("applied");
        let check = async |when: &str, allowed: &str, denied: &str| {
            until_reached(&*runtime, lease, allowed, "db", "hello\n").await;
            let peer = replicas(&*runtime, lease, "db").await.remove(1).address.expect("an address");
            until_reached(&*runtime, lease, "db", &format!("{peer}:9090"), "hello\n").await;
            let calls = [
                (allowed, format!("db:{PORT}")),
                (allowed, "db:9090".to_owned()),
                (denied, "db".to_owned()),
                (denied, format!("{peer}:80")),
                (denied, format!("{peer}:{PORT}")),
            ];
            let runtime = &*runtime;
            let calls = calls.map(|(from, to)| async move {
                assert_eq!(call(runtime, lease, from, &to).await.out, "", "{when}: {from} reached {to}");
            });
            futures::future::join_all(calls).await;
        };
        check("at first", "web", "other").await;
        let next = vec![db.clone(), idle("web", "2000"), idle("other", "2000")];
        runtime.apply(&workload(lease, next.clone()), &NoEndpointUpdater).await.expect("updated");
        check("from new addresses", "web", "other").await;
        runtime.restart(lease, Some("db"), &NoEndpointUpdater).await.expect("restarted");
        check("after a restart", "web", "other").await;
        harness.without_state().apply(&workload(lease, next), &NoEndpointUpdater).await.expect("adopted");
        check("adopted", "web", "other").await;
        db.ports[0].to = vec!["other".to_owned()];
        let swapped = vec![db, idle("web", "2000"), idle("other", "2000")];
        runtime.apply(&workload(lease, swapped), &NoEndpointUpdater).await.expect("updated");
        check("exposed to another", "other", "web").await;
    })
    .await;
}

/// A nonce from the workload's environment appears in its HTTP response and in its log.
pub async fn serves_a_nonce_through_the_router(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let runtime = harness.runtime();
        let router = TestRouter::new(lease, Vec::new()).await;
        let nonce = format!("{lease}-{}", std::process::id());
        runtime.apply(&workload(lease, vec![web(harness, &nonce)]), &router).await.expect("applied");
        assert_eq!(router.get().await.expect("an answer"), (200, format!("body-{nonce}\n")));
        assert!(log_text(&*runtime, lease, "web").await.contains(&format!("log-{nonce}")));
    })
    .await;
}

/// UDP datagrams reach a service through the router, and its answers come back.
pub async fn answers_udp(harness: &dyn Harness) {
    with_lease(harness, async |lease| {
        let free = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("a port");
        let listen = free.local_addr().expect("bound").port();
        drop(free);
        let route = Route::Port { protocol: Transport::Udp, listen, service: "echo".to_owned(), port: 9_000 };
        let router = TestRouter::new(lease, vec![route]).await;
        let mut service = shell(harness, "echo", "exec udp-echo 9000");
        service.ports = vec![Port::new(9_000, Protocol::Udp)];
        harness.runtime().apply(&workload(lease, vec![service]), &router).await.expect("applied");
        let client = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("a port");
        client.connect((Ipv4Addr::LOCALHOST, listen)).await.expect("connected");
        eventually("an echo", async || {
            client.send(b"ping").await.expect("sent");
            let mut buffer = [0; 16];
            let answer = tokio::time::timeout(Duration::from_millis(500), client.recv(&mut buffer)).await;
            matches!(answer, Ok(Ok(4)) if &buffer[..4] == b"ping").then_some(())
        })
        .await;
    })
    .await;
}

/// Other leases and the host cannot be reached; the lease's own services can.
pub async fn isolates_leases_and_host(harness: &dyn Harness) {
    with_lease(harness, async |victim| {
        with_lease(harness, async |lease| {
            let runtime = harness.runtime();
            let caller = shell(harness, "caller", "exec sleep 1000");
            let own = workload(lease, vec![web(harness, "own"), caller]);
            let other = workload(victim, vec![web(harness, "secret")]);
            let (one, two) = tokio::join!(
                runtime.apply(&own, &NoEndpointUpdater),
                runtime.apply(&other, &NoEndpointUpdater)
            );
            one.expect("applied");
            two.expect("applied");
            let host = TcpListener::bind((Ipv4Addr::UNSPECIFIED, 0)).await.expect("a port");
            let port = host.local_addr().expect("bound").port();
            let victim = replicas(&*runtime, victim, "web").await.remove(0).address.expect("an address");
            until_reached(&*runtime, lease, "caller", &format!("web:{PORT}"), "body-own\n").await;
            let gateway =
                run(&*runtime, lease, "caller", "ip route | sed -n 's/default via \\([^ ]*\\).*/\\1/p'", "")
                    .await;
            let gateway = gateway.out.trim().to_owned();
            assert!(gateway.parse::<Ipv4Addr>().is_ok(), "no gateway: {gateway}");
            let targets = [format!("{victim}:{PORT}"), format!("{gateway}:{port}")];
            for target in targets {
                let result = call(&*runtime, lease, "caller", &target).await;
                assert!(
                    result.code != 0 && result.out.is_empty(),
                    "{target} was reached: {} {}",
                    result.out,
                    result.err
                );
                assert!(!result.err.contains("refused"), "{target} answered: {}", result.err);
            }
        })
        .await;
    })
    .await;
}
