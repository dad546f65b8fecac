//! Requests to replicas: reuse of connections, cookies, and HTTP versions. Also truncated responses.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::service::service_fn;
use hyper::{HeaderMap, Request, Response, Version};
use hyper_util::rt::{TokioExecutor, TokioIo};
use iono_router::{HttpOptions, Router};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::common::{HOST, Replica, get, limits, next_ip, raw, router, status};

/// A service that closes connections without a request for `idle`, and counts its connections.
async fn service_with_idle_timeout(idle: Duration) -> (SocketAddr, Arc<AtomicU64>) {
    let listener = TcpListener::bind((next_ip(), 0)).await.unwrap();
    let (address, count) = (listener.local_addr().unwrap(), Arc::new(AtomicU64::new(0)));
    let connections = Arc::clone(&count);
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            connections.fetch_add(1, SeqCst);
            tokio::spawn(async move {
                let mut request = [0; 4096];
                // A connection is idle only after its first request, however late that comes.
                drop(stream.peek(&mut request).await);
                while let Ok(Ok(1..)) = tokio::time::timeout(idle, stream.read(&mut request)).await {
                    let answer = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
                    stream.write_all(answer).await.unwrap();
                }
            });
        }
    });
    (address, count)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_that_closes_its_connections_loses_no_request() {
    let idle = Duration::from_millis(10);
    let (service, connections) = service_with_idle_timeout(idle).await;
    let router = router(limits(), HttpOptions::default(), service.port(), &[service.ip()]).await;
    for method in ["POST", "GET"] {
        let request =
            format!("{method} / HTTP/1.1\r\nHost: {HOST}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n");
        for _ in 0..100 {
            let answer = raw(&router, request.as_bytes()).await;
            assert_eq!(status(&answer), 200, "{method}: {answer}");
            // The next request arrives just when the service closes the idle connection.
            tokio::time::sleep(idle - Duration::from_micros(500)).await;
        }
        if method == "POST" {
            assert_eq!(connections.load(SeqCst), 100, "each of them on a connection of its own");
        }
    }
}

type Sender<B> = hyper::client::conn::http2::SendRequest<B>;

/// Opens an HTTP/2 connection to the router.
async fn http2(router: &Router) -> Sender<Full<Bytes>> {
    let stream = TcpStream::connect(router.http_address().unwrap()).await.unwrap();
    let handshake = hyper::client::conn::http2::handshake(TokioExecutor::new(), TokioIo::new(stream));
    let (sender, connection) = handshake.await.unwrap();
    tokio::spawn(connection);
    sender
}

fn request(path: &str) -> hyper::http::request::Builder {
    Request::builder().uri(format!("http://{HOST}{path}"))
}

#[tokio::test]
async fn split_cookies_arrive_as_one() {
    let replica = Replica::start("a", next_ip(), 0).await;
    let router = router(limits(), HttpOptions::default(), replica.port, &[replica.ip]).await;
    let split = request("/").header("cookie", "session=1").header("cookie", "theme=dark");
    let answer = http2(&router).await.send_request(split.body(Full::default()).unwrap()).await.unwrap();
    let text = String::from_utf8(answer.into_body().collect().await.unwrap().to_bytes().to_vec()).unwrap();
    assert!(text.contains("\ncookie: session=1; theme=dark\n"), "{text}");
}

/// Echoes the request and returns a gRPC status in the trailers.
async fn call(
    request: Request<Incoming>,
) -> Result<Response<impl hyper::body::Body<Data = Bytes, Error = Infallible>>, Infallible> {
    let (version, te) = (request.version(), request.headers().get("te").cloned());
    let words = request.into_body().collect().await.unwrap().to_bytes();
    let text = format!("{version:?} {te:?} {}", String::from_utf8_lossy(&words));
    let trailers = HeaderMap::from_iter([("grpc-status".parse().unwrap(), "0".parse().unwrap())]);
    let frames = [Frame::data(Bytes::from(text)), Frame::trailers(trailers)];
    let answer = Response::new(StreamBody::new(futures::stream::iter(frames.map(Ok::<_, Infallible>))));
    Ok(answer)
}

#[tokio::test]
async fn grpc_goes_over_http_2_all_the_way() {
    let listener = TcpListener::bind((next_ip(), 0)).await.unwrap();
    let service = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let server = hyper::server::conn::http2::Builder::new(TokioExecutor::new());
            tokio::spawn(server.serve_connection(TokioIo::new(stream), service_fn(call)));
        }
    });
    let router = router(limits(), HttpOptions::default(), service.port(), &[service.ip()]).await;
    let mut client = http2(&router).await;
    for words in ["first", "second"] {
        let call = request("/say.Hello/Say").method("POST").header("content-type", "application/grpc+proto");
        let call = call.header("te", "trailers").body(Full::from(words)).unwrap();
        let answer = client.send_request(call).await.unwrap();
        assert_eq!((answer.status().as_u16(), answer.version()), (200, Version::HTTP_2));
        let answer = answer.into_body().collect().await.unwrap();
        assert_eq!(answer.trailers().unwrap()["grpc-status"], "0");
        let text = format!("HTTP/2.0 Some(\"trailers\") {words}");
        assert_eq!(answer.to_bytes(), text);
    }
}

#[tokio::test]
async fn a_truncated_response_does_not_look_complete() {
    let listener = TcpListener::bind((next_ip(), 0)).await.unwrap();
    let service = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let mut request = [0; 4096];
            let _ = stream.read(&mut request).await;
            let answer = b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n9\r\ndata: 1\n\n\r\n";
            stream.write_all(answer).await.unwrap();
        }
    });
    let router = router(limits(), HttpOptions::default(), service.port(), &[service.ip()]).await;
    let answer = get(&router, "/").await;
    assert!(answer.contains("data: 1") && !answer.contains("0\r\n\r\n"), "{answer}");
    let answer =
        http2(&router).await.send_request(request("/").body(Full::default()).unwrap()).await.unwrap();
    assert!(answer.into_body().collect().await.is_err());
}

#[tokio::test]
async fn unknown_hosts_get_503_until_all_routes_are_loaded() {
    let router = router(limits(), HttpOptions::default(), 80, &[]).await;
    let unknown = b"GET / HTTP/1.1\r\nHost: other.example\r\nConnection: close\r\n\r\n";
    router.set_routes_loaded(false);
    assert_eq!(status(&raw(&router, unknown).await), 503);
    router.set_routes_loaded(true);
    assert_eq!(status(&raw(&router, unknown).await), 404);
}
