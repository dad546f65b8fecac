//! The web server in the devnet's image. It answers like that of `examples/hello`, which needs BusyBox.

use std::io::Write as _;
use std::net::Ipv4Addr;
use std::time::Duration;

use axum::Router;
use axum::http::{Method, Uri};
use iono_error::{ErrorContext as _, ErrorKind, Result};
use iono_http::{ConnectionLimits, Http1, Protocol, Server};
use tokio::net::TcpListener;
use tokio_util::sync::CancellationToken;

/// The name of the program in the image.
pub(crate) const NAME: &str = "hello-server";
const DEFAULT_PORT: u16 = 8080;
const HEADER_TIMEOUT: Duration = Duration::from_secs(120);
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) async fn run(stop: &CancellationToken) -> Result<()> {
    let port = match std::env::var("PORT") {
        Ok(text) => text.parse().or_fail(ErrorKind::Usage, "PORT is no port")?,
        Err(_) => DEFAULT_PORT,
    };
    let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)).await;
    let listener = listener.or_fail(ErrorKind::Setup, format_args!("cannot listen on port {port}"))?;
    print_line(&format!("listening on {port}"));

    // Its only client is the provider's router, which has the limits.
    let mut server = Server::new(listener, ConnectionLimits::NONE);
    let protocol = Protocol::Http1(Http1 { header_timeout: HEADER_TIMEOUT, max_buffer_bytes: None });
    stop.run_until_cancelled(server.serve(Router::new().fallback(answer), protocol)).await;
    server.drain(DRAIN_TIMEOUT).await;
    Ok(())
}

async fn answer(method: Method, uri: Uri) -> String {
    let host = std::env::var("HOSTNAME").unwrap_or_else(|_| "somewhere".to_owned());
    let nonce = std::env::var("NONCE").unwrap_or_else(|_| "none".to_owned());
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    print_line(&format!("{method} {path}, nonce {nonce}"));
    format!("hello from {host}, nonce {nonce}, path {path}\n")
}

/// Writes to the container's log.
fn print_line(text: &str) {
    let _ = writeln!(std::io::stdout(), "{text}");
}
