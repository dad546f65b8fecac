//! Chooses the bundlers through which a controller in a lease, its host, sends transactions when it has no ether.
//!
//! A bundler is a server that puts such transactions on the chain, and a paymaster is the contract that pays their gas.
//! As with RPC endpoints, a lease reaches only public addresses, and its provider can read the URLs. So one that may
//! hold a key is passed on only if the owner names it.

use iono_client::spending_keys::GasMoney;
use iono_client::{AddressBook, Error, ErrorKind, Result};
use iono_controller::Network;
use url::Url;

use crate::rpc::is_reachable;

/// A part of a URL's path that is at least this long may be a customer's key. Public bundlers have short ones, as in
/// `/v2/8453/rpc`.
const SHORTEST_KEY: usize = 16;
const ADVICE: &str = "nothing was paid; name a public bundler that the host may use with --host-bundler URL";

/// Leaves in a host's address book the `named` bundlers, or else those of an `earlier` host, or else those of this machine
/// that a host can reach and may see. A paymaster without a bundler is of no use, and is taken out.
pub(crate) async fn choose(named: &[Url], earlier: Option<&Network>, book: &mut AddressBook) -> Result<()> {
    let Some(mut paymaster) = book.paymaster.take() else { return Ok(()) };
    let of_earlier_host = earlier.and_then(|earlier| earlier.book.paymaster.as_ref());
    paymaster.bundlers = match of_earlier_host {
        _ if !named.is_empty() => require_reachable(named).await?,
        Some(earlier) => earlier.bundlers.clone(),
        None => keep_public(&paymaster.bundlers).await,
    };
    book.paymaster = Some(paymaster).filter(|paymaster| !paymaster.bundlers.is_empty());
    Ok(())
}

/// Fails if a host's signer gets no ether, and its address book has lost the market's paymaster.
pub(crate) fn require_way_to_send(own: &AddressBook, of_host: &AddressBook, gas: &GasMoney) -> Result<()> {
    if !gas.wei.is_zero() || own.paymaster.is_none() || of_host.paymaster.is_some() {
        return Ok(());
    }
    let why = "the host gets no ether, and each of your bundlers is out of a lease's reach or has a URL that may hold a key";
    Err(Error::new(ErrorKind::Usage, why).hint(ADVICE))
}

async fn require_reachable(named: &[Url]) -> Result<Vec<String>> {
    for url in named {
        if !is_reachable(url).await {
            // The rest of the URL may hold a key.
            let host = url.host_str().unwrap_or_default();
            let why = format!("a lease cannot reach the bundler at {host}: it has no public IPv4 address");
            return Err(Error::new(ErrorKind::Usage, why).hint(ADVICE));
        }
    }
    Ok(named.iter().map(Url::to_string).collect())
}

async fn keep_public(bundlers: &[String]) -> Vec<String> {
    let mut public = Vec::new();
    for bundler in bundlers {
        let Ok(url) = bundler.parse::<Url>() else { continue };
        if !may_hold_key(&url) && is_reachable(&url).await {
            public.push(bundler.clone());
        }
    }
    public
}

/// Whether a URL may hold a key, which the host's provider would read.
fn may_hold_key(url: &Url) -> bool {
    let has_login = !url.username().is_empty() || url.password().is_some();
    has_login || url.query().is_some() || url.path().split('/').any(|part| part.len() >= SHORTEST_KEY)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_host_is_told_only_of_bundlers_that_are_public() {
        for (bundler, is_kept) in [
            ("https://198.51.100.7/v2/8453/rpc", true),
            ("https://198.51.100.7/v2/8453/rpc?apikey=hush", false),
            ("https://198.51.100.7/v2/0123456789abcdefghij", false),
            ("https://me:hush@198.51.100.7", false),
            ("http://127.0.0.1:4337", false),
            ("no URL", false),
        ] {
            assert_eq!(keep_public(&[bundler.to_owned()]).await.len(), usize::from(is_kept), "{bundler}");
        }
    }
}
