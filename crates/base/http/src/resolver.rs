//! Resolves names for clients that connect to hosts which strangers name.

use reqwest::dns::{Addrs, Name, Resolve, Resolving};

/// A resolver for reqwest that returns only public addresses. If a name has none, the request fails with an
/// [`iono_net::PrivateAddress`] among its causes.
///
/// No resolver sees a URL that has an address in place of a name, or one that goes through a proxy. Check those with
/// [`iono_net::refuse_private`].
#[derive(Debug, Clone, Copy)]
pub struct PublicResolver;

impl Resolve for PublicResolver {
    fn resolve(&self, name: Name) -> Resolving {
        Box::pin(async move {
            let public = iono_net::resolve_public(name.as_str()).await?;
            Ok(Box::new(public.into_iter()) as Addrs)
        })
    }
}
