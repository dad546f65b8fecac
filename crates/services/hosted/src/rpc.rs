//! Chooses the RPC endpoints through which a controller in a lease, its host, reads the chain.
//!
//! The owner's own endpoints may not do, for two reasons. A lease reaches only public IPv4 addresses, so it cannot use
//! a node on the owner's machine or network. And the host's provider can read the URLs, so one that may hold a key is
//! passed on only if the owner names it.

use std::net::IpAddr;

use iono_client::{Client, Error, ErrorKind, Result};
use iono_controller::Network;
use url::{Host, Url};

const ADVICE: &str =
    "name a public endpoint with --host-rpc URL; on a devnet, `iono devnet --with hosted` prints one";

/// Returns the `named` endpoints, which all have to work, or else those of an `earlier` host, or else those of this
/// machine that a host can reach and may see.
pub(crate) async fn choose(named: &[Url], earlier: Option<&Network>, own: &Network) -> Result<Vec<Url>> {
    if named.is_empty() {
        return match earlier {
            Some(earlier) => Ok(earlier.rpc.clone()),
            None => keep_without_secrets(keep_reachable(&own.rpc).await?),
        };
    }
    for url in named {
        if !is_reachable(url).await {
            return Err(refusal(std::slice::from_ref(url)));
        }
        // This fails if the endpoint does not answer, or serves another chain.
        Client::builder([url.clone()], own.book.clone()).connect().await?;
    }
    Ok(named.to_vec())
}

async fn keep_reachable(urls: &[Url]) -> Result<Vec<Url>> {
    let mut reachable = Vec::new();
    for url in urls {
        if is_reachable(url).await {
            reachable.push(url.clone());
        }
    }
    if reachable.is_empty() { Err(refusal(urls)) } else { Ok(reachable) }
}

/// Keeps the endpoints whose URLs have no secret. Services put a customer's key into the path, the query or the login
/// of a URL, and the host's provider would read it.
fn keep_without_secrets(mut urls: Vec<Url>) -> Result<Vec<Url>> {
    urls.retain(|url| {
        url.path() == "/" && url.query().is_none() && url.username().is_empty() && url.password().is_none()
    });
    if !urls.is_empty() {
        return Ok(urls);
    }
    Err(Error::new(
        ErrorKind::Usage,
        "the URL of your RPC may hold a key, which the host's provider could read",
    )
    .hint("nothing was paid; name the endpoint that the host may use with --host-rpc URL"))
}

pub(crate) async fn is_reachable(url: &Url) -> bool {
    match url.host() {
        Some(Host::Ipv4(address)) => lease_can_reach(address.into()),
        Some(Host::Ipv6(address)) => lease_can_reach(address.into()),
        // Not every resolver knows that these names mean the machine itself (RFC 6761).
        Some(Host::Domain(name)) if name == "localhost" || name.ends_with(".localhost") => false,
        Some(Host::Domain(name)) => match tokio::net::lookup_host((name, 0)).await {
            Ok(mut found) => found.any(|address| lease_can_reach(address.ip())),
            // Behind a proxy, this machine resolves no name of the internet.
            Err(_) => true,
        },
        None => false,
    }
}

/// Whether a container can reach this URL. Providers keep containers out of private networks, and give them no IPv6.
fn lease_can_reach(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => !iono_net::is_in_private_network(address),
        IpAddr::V6(_) => false,
    }
}

/// The error for endpoints that a host cannot use. It names only the hosts, since the rest of a URL may hold a key.
fn refusal(urls: &[Url]) -> Error {
    let hosts: Vec<&str> = urls.iter().filter_map(Url::host_str).collect();
    let why =
        format!("a lease cannot reach the RPC at {}: it has no public IPv4 address", hosts.join(" or "));
    Error::new(ErrorKind::Usage, why).hint(format!("nothing was paid; {ADVICE}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn urls(texts: &[&str]) -> Vec<Url> {
        texts.iter().map(|text| text.parse().unwrap()).collect()
    }

    #[tokio::test]
    async fn endpoints_of_this_machine_and_its_networks_are_left_out() {
        let private =
            ["http://127.0.0.1:8545", "http://10.1.2.3", "http://[::1]:8545", "http://node.localhost"];
        let all = urls(&[private.as_slice(), &["https://198.51.100.7"]].concat());
        assert_eq!(keep_reachable(&all).await.unwrap(), urls(&["https://198.51.100.7"]));
    }

    #[test]
    fn a_url_that_may_hold_a_key_is_not_passed_on_unasked() {
        let secret =
            ["https://rpc.example/v2/hush", "https://rpc.example?key=hush", "https://:hush@rpc.example"];
        assert!(keep_without_secrets(urls(&secret)).is_err());
        let all = urls(&[secret.as_slice(), &["https://rpc.example"]].concat());
        assert_eq!(keep_without_secrets(all).unwrap(), urls(&["https://rpc.example"]));
    }

    #[tokio::test]
    async fn a_refusal_does_not_show_the_key_in_a_url() {
        let error = keep_reachable(&urls(&["http://me:hush@localhost:8545/v2/hush"])).await.unwrap_err();
        assert_eq!(error.message, "a lease cannot reach the RPC at localhost: it has no public IPv4 address");
    }
}
