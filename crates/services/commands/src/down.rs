//! Ends a service, after a last snapshot of its data.

use iono_client::Result;
use iono_controller::{Ended, ServiceKey};

use crate::tenant::Tenant;
use crate::vault;

/// How a service ends.
pub struct Ending<'a> {
    /// Whether the writes since the latest snapshot are given up.
    pub skips_snapshot: bool,
    /// Gets the bytes of each block of the last snapshot.
    pub on_stored: &'a (dyn Fn(u64) + Sync),
}

/// Closes all that a service has, and returns its money. After an interruption it can be repeated.
pub async fn down(tenant: &dyn Tenant, service: &ServiceKey, ending: Ending<'_>) -> Result<Ended> {
    let folder = tenant.folder_of(&service.name)?;
    let _lock = folder.lock_for_change().await?;
    let takes_snapshot = !ending.skips_snapshot && !tenant.client().await?.is_dry_run();
    let mut saved = None;
    let save_data = async {
        if takes_snapshot {
            saved = vault::save(tenant, service, ending.on_stored).await?;
        }
        Ok(())
    };
    let ended = Box::pin(service.end(tenant.signer().await?, &folder, save_data)).await?;
    if let Some(primary) = saved
        && let Err(failure) = primary.retire().await
    {
        tenant.warn(&format!("all data is saved, but the next start will report a loss: {failure}"));
    }
    Ok(ended)
}
