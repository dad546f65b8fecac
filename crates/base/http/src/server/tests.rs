use std::net::Ipv4Addr;
use std::sync::Arc;

use axum::routing::get;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::Notify;

use super::*;
use crate::protocol::Http1;

const MINUTE: Duration = Duration::from_secs(60);
const HTTP1: Protocol = Protocol::Http1(Http1 { header_timeout: MINUTE, max_buffer_bytes: None });

#[tokio::test]
async fn a_client_beyond_its_limit_is_closed_and_a_request_in_progress_survives_draining() {
    let started = Arc::new(Notify::new());
    let may_finish = Arc::new(Notify::new());
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    let mut server = Server::new(listener, ConnectionLimits { per_client: 1, ..ConnectionLimits::NONE });

    let mut first = TcpStream::connect(address).await.unwrap();
    first.write_all(b"GET / HTTP/1.1\r\nhost: test\r\n\r\n").await.unwrap();
    let second_is_closed = async {
        started.notified().await;
        let mut second = TcpStream::connect(address).await.unwrap();
        assert_eq!(second.read(&mut [0]).await.unwrap(), 0);
    };
    tokio::select! {
        () = server.serve(slow_router(&started, &may_finish), HTTP1) => unreachable!(),
        () = second_is_closed => {}
    }

    let finish = async { may_finish.notify_one() };
    let (is_drained, ()) = tokio::join!(server.drain(MINUTE), finish);
    assert!(is_drained);
    let mut response = String::new();
    first.read_to_string(&mut response).await.unwrap();
    assert!(response.ends_with("finished"), "{response}");
}

#[tokio::test]
async fn a_request_in_progress_finishes_after_an_unlimited_server_is_dropped() {
    let started = Arc::new(Notify::new());
    let may_finish = Arc::new(Notify::new());
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let mut client = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    client.write_all(b"GET / HTTP/1.1\r\nhost: test\r\n\r\n").await.unwrap();
    tokio::select! {
        () = serve_unlimited(listener, slow_router(&started, &may_finish)) => unreachable!(),
        () = started.notified() => {}
    }

    may_finish.notify_one();
    let mut response = String::new();
    client.read_to_string(&mut response).await.unwrap();
    assert!(response.ends_with("finished"), "{response}");
}

/// A router whose only request notifies `started`, and waits for `may_finish`.
fn slow_router(started: &Arc<Notify>, may_finish: &Arc<Notify>) -> Router {
    let started = Arc::clone(started);
    let may_finish = Arc::clone(may_finish);
    let handler = move || async move {
        started.notify_one();
        may_finish.notified().await;
        "finished"
    };
    Router::new().route("/", get(handler))
}
