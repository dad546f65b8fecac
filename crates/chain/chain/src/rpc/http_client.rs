//! The HTTP client that all endpoints of a pool share.

use std::time::Duration;

use alloy::transports::http::reqwest;
use url::{Host, Url};

use crate::ChainConfig;

const MAX_CONNECT_TIME: Duration = Duration::from_secs(3);
const MAX_IDLE_TIME: Duration = Duration::from_secs(30);

pub(super) fn build(config: &ChainConfig) -> reqwest::Result<reqwest::Client> {
    let builder = reqwest::Client::builder()
        .timeout(config.timeout())
        .connect_timeout(config.timeout().min(MAX_CONNECT_TIME))
        .pool_idle_timeout(MAX_IDLE_TIME);
    if config.rpc.iter().any(may_need_tls) {
        return builder.build();
    }
    // The system's certificates are hundreds of files, which each command would read for nothing.
    builder.tls_certs_only([]).build()
}

/// An `http` URL of another machine may redirect to `https`, or be reached through a proxy with TLS.
fn may_need_tls(url: &Url) -> bool {
    let is_this_machine = matches!(url.host(), Some(Host::Ipv4(address)) if address.is_loopback());
    url.scheme() != "http" || !is_this_machine
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_http_on_this_machine_does_without_certificates() -> Result<(), url::ParseError> {
        for (url, expected) in [
            ("http://127.0.0.1:8545", false),
            ("https://127.0.0.1:8545", true),
            ("http://192.0.2.1:8545", true),
            ("http://127.0.0.1.example", true),
        ] {
            assert_eq!(may_need_tls(&url.parse()?), expected, "{url}");
        }
        Ok(())
    }
}
