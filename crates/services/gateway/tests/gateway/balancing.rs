//! Which replica gets a request, and what it gets.

use bytes::Bytes;
use futures::stream;
use http::Method;
use iono_gateway::{GatewayConfig, Replica};

use crate::service::{Service, answer_of, refusal, until};

#[tokio::test]
async fn the_least_busy_replica_gets_the_request() {
    let service = Service::start(2).await;
    let held = service.spawn(Method::POST, "/hold");
    service.until_visits(1).await;
    let busy = service.visits().iter().position(|visits| *visits == 1).unwrap();
    let idle = 1 - busy;
    // A GET that is overdue would also go to the other replica.
    for _ in 0..10 {
        assert_eq!(service.send(Method::POST, "/").await, (200, idle.to_string()));
    }
    assert_eq!(service.status(busy).in_flight, 1);
    service.backends[busy].releases.add_permits(1);
    assert_eq!(held.await.unwrap(), (200, busy.to_string()));
}

#[tokio::test]
async fn requests_and_probes_share_few_connections() {
    let service = Service::start(1).await;
    for _ in 0..100 {
        assert_eq!(service.send(Method::GET, "/").await.0, 200);
        assert_eq!(answer_of(service.request(Method::POST, "/").body(" sent")).await.1, "0 sent");
    }
    let connections = service.backends[0].connections();
    assert!(connections < 10, "{connections} connections");
}

#[tokio::test]
async fn a_draining_replica_finishes_its_requests_and_gets_no_more() {
    let mut service = Service::start(1).await;
    let held = service.spawn(Method::POST, "/hold");
    service.until_visits(1).await;
    service.add_backend(|_| {});
    let draining = Replica { is_draining: true, ..service.backends[0].replica() };
    service.gateway.set_replicas(vec![draining, service.backends[1].replica()]);

    let others: Vec<_> = (0..3).map(|_| service.spawn(Method::POST, "/hold")).collect();
    service.until_visits(4).await;
    assert_eq!(service.visits(), [1, 3]);
    service.backends[0].releases.add_permits(1);
    assert_eq!(held.await.unwrap().0, 200);
    until("the end of draining", || service.status(0).in_flight == 0).await;

    service.gateway.set_replicas(service.backends.iter().map(|backend| backend.replica()).collect());
    assert_eq!(service.send(Method::POST, "/").await, (200, "0".to_owned()));
    others.iter().for_each(|other| other.abort());
}

#[tokio::test]
async fn bodies_pass_up_to_their_limit() {
    let service =
        Service::start_with(GatewayConfig { max_body_bytes: 3 << 20, ..Default::default() }, 1).await;
    let of_unknown_length = |mebibytes| {
        let parts = (0..mebibytes).map(|_| std::io::Result::Ok(Bytes::from(vec![b'x'; 1 << 20])));
        reqwest::Body::wrap_stream(stream::iter(parts))
    };
    for body in [reqwest::Body::from(vec![b'x'; 2 << 20]), of_unknown_length(2)] {
        let (status, echo) = answer_of(service.request(Method::PUT, "/").body(body)).await;
        assert_eq!((status, echo.len()), (200, 1 + (2 << 20)));
    }

    let strict = Service::start_with(GatewayConfig { max_body_bytes: 4, ..Default::default() }, 1).await;
    let streamed = reqwest::Body::wrap_stream(stream::iter([std::io::Result::Ok("12345")]));
    for body in [reqwest::Body::from("12345"), streamed] {
        let answer = answer_of(strict.request(Method::POST, "/").body(body)).await;
        assert_eq!(refusal(answer), (413, "body_too_large".to_owned()));
    }
}

#[tokio::test]
async fn a_replica_learns_the_visitors_address() {
    for (trust_forwarded, expected) in [(false, "127.0.0.1"), (true, "203.0.113.9")] {
        let service = Service::start_with(GatewayConfig { trust_forwarded, ..Default::default() }, 1).await;
        answer_of(service.request(Method::GET, "/").header("x-forwarded-for", "203.0.113.9")).await;
        assert_eq!(service.backends[0].visits()[0]["x-forwarded-for"], expected);
    }
}
