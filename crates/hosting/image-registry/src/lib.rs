//! Resolves an image's tag to its digest at the registry, with a tenant's login, before a container is created: a
//! lease keeps the image that it started with, and a tenant without access gets an error at once.
//!
//! Tenants choose the registry, so it may be anything: time and size of its responses are limited, and only the
//! message of an error is passed on.
//!
//! A provider uses [`Registries`], which adds its mirrors and logins, and the waits that registries ask for.

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod allowed_addresses;
mod client;
mod outage;
mod parts;
mod platforms;
mod registries;
mod waits;

use std::collections::BTreeSet;
use std::time::Duration;

use allowed_addresses::{AllowedAddresses, PrivateAddress};
use client::{Login, Reference, Registry, RegistryResponse};
use http::Method;
use iono_runtime::error::with_causes;
use iono_runtime::{Credentials, RuntimeError};
pub use outage::is_outage_message;
pub use parts::{Download, Part, RemoteImage};
pub use platforms::{Environment, ImageBuilds, ImageQuery, ImageSummary, Resolution, builds_of};
pub use registries::{OwnAccess, Registries, Source};

/// Time limit for all requests to a registry.
const REGISTRY_TIMEOUT: Duration = Duration::from_secs(10);

/// The result of a registry lookup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DigestLookup {
    /// The image's digest; this login may have it.
    Digest(String),
    /// The registry did not answer, or its answer does not tell: why.
    Unknown(String),
}

/// Asks the registry of `image` for the digest. Only registries in `private`, named with or without a port, may be
/// on a private network. `login` is sent only if it is for this registry.
///
/// # Errors
/// [`RuntimeError::ImageUnavailable`] when the registry has no such image, or not for this login, or when its
/// address is not allowed.
pub async fn resolve_digest(
    image: &str,
    login: Option<&Credentials>,
    private: &BTreeSet<String>,
) -> Result<DigestLookup, RuntimeError> {
    let reference = Reference::of(image);
    let allowed = allowed_addresses_of(&reference, private);
    to_lookup(image, ask(Method::HEAD, &reference, login, allowed).await)
}

/// Whether two references name the same image, as `nginx` and `docker.io/library/nginx:latest` do. Beside a digest, the
/// tag does not count.
#[must_use]
pub fn is_same_image(one: &str, other: &str) -> bool {
    Reference::of(one) == Reference::of(other)
}

fn allowed_addresses_of(reference: &Reference, private: &BTreeSet<String>) -> AllowedAddresses {
    let host = reference.host();
    let without_port = host.rsplit_once(':').map_or(host, |(name, _)| name);
    let is_allowed_private = private.contains(host) || private.contains(without_port);
    if is_allowed_private { AllowedAddresses::Any } else { AllowedAddresses::Public }
}

/// The login, if it is for the image's registry.
fn login_at<'a>(reference: &Reference, login: Option<&'a Credentials>) -> Option<Login<'a>> {
    let login = login.filter(|login| reference.is_hosted_at(&login.host))?;
    Some(Login { user: login.username.expose(), password: login.password.expose() })
}

/// Requests an image's manifest.
async fn ask(
    method: Method,
    reference: &Reference,
    login: Option<&Credentials>,
    allowed: AllowedAddresses,
) -> RegistryResponse {
    let registry = match Registry::new(reference, login_at(reference, login), allowed) {
        Ok(registry) => registry,
        Err(error) => return RegistryResponse::Unknown(error.to_string()),
    };
    match tokio::time::timeout(REGISTRY_TIMEOUT, registry.ask(method)).await {
        Ok(Ok(answer)) => answer,
        Ok(Err(error)) => match PrivateAddress::cause_of(&error) {
            Some(reason) => RegistryResponse::Refused(reason),
            None => RegistryResponse::Unknown(with_causes(&error)),
        },
        Err(_) => RegistryResponse::Unknown(format!("no answer within {} s", REGISTRY_TIMEOUT.as_secs())),
    }
}

fn to_lookup(image: &str, answer: RegistryResponse) -> Result<DigestLookup, RuntimeError> {
    match answer {
        RegistryResponse::Digest(digest) => Ok(DigestLookup::Digest(digest)),
        RegistryResponse::Refused(reason) => {
            Err(RuntimeError::ImageUnavailable { image: image.to_owned(), reason })
        }
        RegistryResponse::Unknown(reason) | RegistryResponse::Outage { reason, .. } => {
            Ok(DigestLookup::Unknown(reason))
        }
    }
}

#[cfg(test)]
mod tests;
