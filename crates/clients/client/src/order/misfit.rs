//! Closes a new lease whose machine turns out to lack what the workload needs, so that its tenant stops paying.

use iono_error::{Error, ErrorCode, ErrorKind, Result};
use iono_lease_api::{Hosting, SaltedManifest, restore_source};

use crate::client::Client;
use crate::image_fit::ImageNeeds;
use crate::lease::Lease;
use crate::manifest::new_keys;
use crate::remote::RemoteLease;

/// Closes a lease that went to a machine that cannot run it, such as one that has joined since the order.
pub(super) async fn close_if_unserved(
    client: &Client,
    remote: &RemoteLease,
    manifest: &SaltedManifest,
    images: &ImageNeeds,
) -> Result<()> {
    if restore_source(&manifest.manifest().services).is_some()
        && !remote.hosting().await?.has(Hosting::SNAPSHOTS)
    {
        return Err(close_for_misfit(&client.lease(remote.lease.0), "cannot restore snapshots").await);
    }
    let version = manifest.manifest().version;
    let feature = Hosting::manifest_feature(version);
    if feature.is_none() && images.fit_everywhere() {
        return Ok(());
    }
    let Ok(hosting) = remote.hosting().await else { return Ok(()) };
    let fault = if feature.is_some_and(|feature| !hosting.has(&feature)) {
        format!("lacks {}", new_keys(version))
    } else if let Some(misfit) = images.misfit_of_host(&hosting) {
        format!("cannot run it ({})", misfit.reason)
    } else {
        return Ok(());
    };
    Err(close_for_misfit(&client.lease(remote.lease.0), &fault).await)
}

/// Closes a new lease, and returns the error that says so, or why it could not be closed.
pub(super) async fn close_for_misfit(lease: &Lease, fault: &str) -> Error {
    if let Err(error) = lease.close().await {
        return error;
    }
    let why = format!("lease {} went to a provider that {fault}, and is closed", lease.id());
    Error::with_code(ErrorKind::NoMatch, why, ErrorCode::ClosedForMisfit).hint("deploy again")
}
