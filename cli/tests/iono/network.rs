//! A tenant whose firewall only allows connections through a proxy.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

use crate::fake_provider::{Behaviour, FakeProvider};
use crate::person::{HELLO, Person, quick_market};

/// A host name that only the proxy can resolve.
const PROVIDER_HOST: &str = "provider.test";

/// An HTTP and SOCKS proxy that requires a password.
struct Proxy {
    url: String,
    /// Port to connect to instead of the requested one, to simulate a machine in the middle; 0 for none.
    redirect_port: Arc<AtomicU16>,
}

impl Proxy {
    async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://ann:s%65cret@{}", listener.local_addr().unwrap());
        let redirect_port = Arc::new(AtomicU16::new(0));
        let redirect = redirect_port.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(forward(client, redirect.load(Ordering::Relaxed)));
            }
        });
        Self { url, redirect_port }
    }
}

async fn forward(mut client: TcpStream, redirect_port: u16) {
    let mut first = [0];
    let asked = match client.peek(&mut first).await {
        Ok(1) if first == [5] => socks(&mut client).await,
        _ => connect(&mut client).await,
    };
    // A refused client has received its answer already.
    let Ok(Some(port)) = asked else { return };
    let port = if redirect_port == 0 { port } else { redirect_port };
    let mut server = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    let _ = copy_bidirectional(&mut client, &mut server).await;
}

/// Handles HTTP CONNECT; returns the requested port.
async fn connect(client: &mut TcpStream) -> std::io::Result<Option<u16>> {
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(client.read_u8().await?);
    }
    let head = String::from_utf8(head).unwrap();
    let port = head.strip_prefix(&format!("CONNECT {PROVIDER_HOST}:"));
    let port = port.and_then(|rest| rest.split(' ').next()?.parse().ok());
    // ann:secret
    let known = head.to_lowercase().contains("proxy-authorization: basic yw5uonnly3jlda==");
    let answer = match (port, known) {
        (Some(_), true) => "200 Connection established",
        (_, false) => "407 Proxy Authentication Required",
        (None, _) => "403 Forbidden",
    };
    client.write_all(format!("HTTP/1.1 {answer}\r\n\r\n").as_bytes()).await?;
    Ok(port.filter(|_| known))
}

/// Handles SOCKS 5 (RFC 1928) with a password (RFC 1929); returns the requested port.
async fn socks(client: &mut TcpStream) -> std::io::Result<Option<u16>> {
    let text = async |client: &mut TcpStream| {
        let mut text = vec![0; client.read_u8().await?.into()];
        client.read_exact(&mut text).await?;
        std::io::Result::Ok(text)
    };
    client.read_u8().await?;
    text(client).await?;
    client.write_all(&[5, 2]).await?;
    client.read_u8().await?;
    let known = (text(client).await?, text(client).await?) == (b"ann".to_vec(), b"secret".to_vec());
    client.write_all(&[1, u8::from(!known)]).await?;
    // The request must be a connection to a host name.
    let mut request = [0; 4];
    client.read_exact(&mut request).await?;
    assert_eq!((request, text(client).await?), ([5, 1, 0, 3], PROVIDER_HOST.into()));
    let port = client.read_u16().await?;
    client.write_all(&[5, 0, 0, 1, 0, 0, 0, 0, 0, 0]).await?;
    Ok(known.then_some(port))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_is_reached_through_a_proxy_and_still_pinned() {
    let devnet = quick_market().await;
    let _host =
        FakeProvider::start(&devnet, 1, Behaviour { name: PROVIDER_HOST, ..Behaviour::default() }).await;
    let other =
        FakeProvider::start(&devnet, 3, Behaviour { bid: None, matchmaker: false, ..Behaviour::default() })
            .await;
    let proxy = Proxy::start().await;
    let ann = Person::funded(&devnet);
    let run = |variables: &[(&str, &str)], args: &[&str]| {
        let mut command = ann.command(args);
        for name in
            ["HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy", "NO_PROXY"]
        {
            command.env_remove(name);
        }
        crate::person::run(command.envs(variables.iter().copied()).output().unwrap())
    };
    let file = ann.write("hello.yaml", HELLO);
    let https = [("HTTPS_PROXY", proxy.url.as_str())];
    let deployed = run(&https, &["deploy", file.to_str().unwrap()]);
    assert_eq!(deployed.code, 0, "{}", deployed.stderr);
    let shell = run(&https, &["shell", "1", "--no-tty", "--", "echo", "inside"]);
    assert_eq!((shell.code, shell.stdout.as_str()), (0, "inside\n"), "{}", shell.stderr);
    // ALL_PROXY applies to all protocols; NO_PROXY exempts the chain's RPC.
    let all = [("ALL_PROXY", proxy.url.as_str()), ("NO_PROXY", "127.0.0.1")];
    let logs = run(&all, &["logs", "1", "--tail", "1"]);
    assert_eq!((logs.code, logs.stdout.as_str()), (0, "line 9\n"), "{}", logs.stderr);

    let socks = proxy.url.replace("http:", "socks5h:");
    let all = [("ALL_PROXY", socks.as_str()), ("NO_PROXY", "127.0.0.1")];
    let logs = run(&all, &["logs", "1", "--tail", "1"]);
    assert_eq!((logs.code, logs.stdout.as_str()), (0, "line 9\n"), "{}", logs.stderr);

    let stranger = proxy.url.replace("ann:", "bob:");
    let refused = run(&[("HTTPS_PROXY", &stranger)], &["logs", "1"]);
    let message = refused.stderr;
    assert!(refused.code == 8 && message.contains("authorization") && !message.contains("cret"), "{message}");

    proxy.redirect_port.store(other.port, Ordering::Relaxed);
    for args in [&["logs", "1"][..], &["shell", "1", "--service", "hello", "--", "true"]] {
        let caught = run(&https, args);
        assert!(caught.stderr.contains("is not the provider"), "{}", caught.stderr);
    }
}
