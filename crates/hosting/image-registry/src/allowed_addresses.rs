//! Limits the addresses of registries. A tenant names the registry, and this process runs inside the provider's
//! network: without a limit it would send requests to internal services on a stranger's behalf.

use std::net::IpAddr;

use reqwest::Url;
use reqwest::redirect::Policy;

/// Maximum number of redirects; registries use one or two.
const MAX_REDIRECTS: usize = 5;

/// Addresses that a registry may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AllowedAddresses {
    /// Any address, since the provider's owner has named the registry.
    Any,
    /// Public addresses only.
    Public,
}

/// A host on a private network.
#[derive(Debug, thiserror::Error)]
#[error("{0} is on a private network; the provider's owner lets leases use it by `private_registries`")]
pub(super) struct PrivateAddress(pub(super) String);

impl PrivateAddress {
    /// Returns the message for the tenant, if a request failed because a host is private.
    pub(super) fn cause_of(error: &reqwest::Error) -> Option<String> {
        if let Some(unresolved) = iono_net::PrivateAddress::cause_of(error) {
            return Some(Self(unresolved.host.clone()).to_string());
        }
        // A redirect that was refused has this type among its causes.
        let mut cause: Option<&(dyn std::error::Error + 'static)> = Some(error);
        while let Some(error) = cause {
            if let Some(private) = error.downcast_ref::<Self>() {
                return Some(private.to_string());
            }
            cause = error.source();
        }
        None
    }
}

/// Refuses hosts that are private without asking a name server.
///
/// # Errors
/// When it is a private address, or a name that stands for this machine.
pub(super) fn refuse_private(url: &Url) -> Result<(), PrivateAddress> {
    let host = url.host_str().unwrap_or_default();
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    let is_this_machine = host == "localhost" || host.ends_with(".localhost");
    let is_private = bare.parse::<IpAddr>().is_ok_and(|address| !iono_net::is_public(address));
    if is_this_machine || is_private { Err(PrivateAddress(host.to_owned())) } else { Ok(()) }
}

/// Follows redirects to hosts that [`refuse_private`] accepts.
pub(super) fn redirect_policy() -> Policy {
    Policy::custom(|attempt| match refuse_private(attempt.url()) {
        Err(private) => attempt.error(private),
        Ok(()) if attempt.previous().len() > MAX_REDIRECTS => attempt.error("too many redirects"),
        Ok(()) => attempt.follow(),
    })
}

#[cfg(test)]
mod tests {
    use iono_http::PublicResolver;

    use super::*;

    #[test]
    fn private_hosts_are_refused_without_a_name_server() {
        let refused = |url: &str| refuse_private(&url.parse().unwrap()).is_err();
        for private in [
            "http://localhost:5000",
            "https://a.localhost",
            "https://10.0.0.1",
            "https://[::1]:5000",
            "https://2130706433",
            "https://[2002:c0a8:1::]",
        ] {
            assert!(refused(private), "{private}");
        }
        assert!(!refused("https://ghcr.io") && !refused("https://8.8.8.8"));
    }

    #[tokio::test]
    async fn names_with_private_addresses_are_not_resolved() {
        let client =
            reqwest::Client::builder().dns_resolver(std::sync::Arc::new(PublicResolver)).build().unwrap();
        let error = client.get("http://localhost:1/").send().await.unwrap_err();
        assert!(PrivateAddress::cause_of(&error).unwrap().contains("private_registries"));
    }
}
