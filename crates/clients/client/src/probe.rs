//! Checks whether a workload's URL answers. It sends no secret and uses only the status of the answer, so any
//! certificate is accepted.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use iono_error::{ErrorContext, ErrorKind, Result};
use url::{Host, Url};

const TIMEOUT: Duration = Duration::from_secs(3);

/// An HTTP client for these checks.
pub(crate) struct Probe {
    client: reqwest::Client,
}

impl Probe {
    /// Creates a client for the given URLs. `*.localhost` is resolved to this machine (RFC 6761), which not every
    /// resolver does.
    pub(crate) fn new(urls: &[Url]) -> Result<Self> {
        let mut builder = reqwest::Client::builder()
            .timeout(TIMEOUT)
            .redirect(reqwest::redirect::Policy::none())
            .danger_accept_invalid_certs(true);
        // The proxy of the environment cannot reach local addresses.
        if urls.iter().all(is_local) {
            builder = builder.no_proxy();
        }
        for host in urls.iter().filter(|url| is_local(url)).filter_map(Url::domain) {
            builder = builder.resolve(host, SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0));
        }
        Ok(Self { client: builder.build().or_fail(ErrorKind::Failed, "cannot make an HTTP client")? })
    }

    /// The HTTP status of a URL; `None` when nothing answers, or when the router reports that the service is not
    /// ready.
    pub(crate) async fn status(&self, url: &Url) -> Option<u16> {
        let status = self.client.get(url.clone()).send().await.ok()?.status().as_u16();
        (!matches!(status, 502..=504)).then_some(status)
    }
}

fn is_local(url: &Url) -> bool {
    match url.host() {
        Some(Host::Domain(host)) => host == "localhost" || host.ends_with(".localhost"),
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    #[tokio::test]
    async fn a_router_without_service_does_not_count_as_an_answer() {
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            for status in ["503 Busy", "404 Not Found"] {
                let (mut socket, _) = listener.accept().await.unwrap();
                let _ = socket.read(&mut [0; 1024]).await.unwrap();
                let answer = format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
                socket.write_all(answer.as_bytes()).await.unwrap();
            }
        });
        let url: Url = format!("http://web-1.localhost:{port}/").parse().unwrap();
        let probe = Probe::new(std::slice::from_ref(&url)).unwrap();
        assert_eq!(probe.status(&url).await, None);
        assert_eq!(probe.status(&url).await, Some(404));
        assert_eq!(probe.status(&url).await, None, "nobody is there any more");
    }
}
