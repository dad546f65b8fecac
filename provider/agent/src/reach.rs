//! Tests whether addresses are reachable from this node, such as a provider's public ports.

use std::time::Duration;

use anyhow::{Result, ensure};
use iono_hardware::AddressCheck;
use tokio::net::TcpStream;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Largest number of addresses to probe. Each address costs three connections a minute.
const MAX_ADDRESSES: usize = 16;

/// # Errors
/// If there are too many addresses, or one is malformed.
pub(crate) fn validate(addresses: &[String]) -> Result<()> {
    ensure!(
        addresses.len() <= MAX_ADDRESSES,
        "--reach names {} addresses, at most {MAX_ADDRESSES} are tried",
        addresses.len()
    );
    for address in addresses {
        let port = address.rsplit_once(':').filter(|(host, _)| !host.is_empty()).map(|(_, port)| port);
        let is_port = port.and_then(|port| port.parse::<u16>().ok()).is_some_and(|port| port > 0);
        ensure!(is_port, "--reach {address} is no address; write host:port");
    }
    Ok(())
}

/// Probes all addresses concurrently.
pub(crate) async fn probe_all(addresses: &[String]) -> Vec<AddressCheck> {
    futures::future::join_all(addresses.iter().map(|address| probe(address))).await
}

async fn probe(address: &str) -> AddressCheck {
    let problem = match tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await {
        Ok(Ok(_)) => None,
        Ok(Err(error)) => Some(error.to_string()),
        Err(_) => Some(format!("no answer within {} s", CONNECT_TIMEOUT.as_secs())),
    };
    AddressCheck { address: address.to_owned(), problem }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_listening_addresses_are_reachable() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let open = listener.local_addr().unwrap().to_string();
        let closed = "127.0.0.1:1".to_owned();
        let found = probe_all(&[open, closed]).await;
        assert_eq!(found[0].problem, None);
        assert!(found[1].problem.as_ref().unwrap().contains("refused"), "{found:?}");
    }

    #[test]
    fn malformed_addresses_are_refused() {
        let refused = |text: &str| validate(&[text.to_owned()]).is_err();
        assert!(refused("host") && refused(":80") && refused("host:0") && refused("host:70000"));
        assert!(!refused("host:80") && !refused("[::1]:80"));
        assert!(validate(&vec!["a:1".to_owned(); MAX_ADDRESSES + 1]).is_err());
    }
}
