//! Ends a service, after a last snapshot of its data.

use iono_client::Result;
use iono_controller::{Ended, Folder, Relocation, ServiceKey};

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
    if !tenant.client().await?.is_dry_run() {
        give_up_move(tenant, &folder, &service.name)?;
    }
    let was_live = service.is_live().await?;
    let takes_snapshot = !ending.skips_snapshot && !tenant.client().await?.is_dry_run();
    if takes_snapshot {
        Box::pin(vault::require_way_to_save(tenant, service)).await?;
    }
    let mut saved = None;
    let save_data = async {
        if takes_snapshot {
            saved = vault::save(tenant, service, ending.on_stored).await?;
        }
        Ok(())
    };
    let ended = Box::pin(service.end(tenant.signer().await?, &folder, save_data)).await?;
    if let Some(primary) = saved {
        // Its provider would keep the volumes for a day. Those of a former primary stay, since they may have lost writes.
        tenant.client().await?.lease(primary.lease).delete_volumes().await;
        if let Err(failure) = primary.retire().await {
            tenant.warn(&format!("all data is saved, but the next start will report a loss: {failure}"));
        }
    }
    remove_staging(&folder, service).await?;
    // The folder outlasts the end only if it is that of another service.
    let other = folder.read_description().ok().flatten();
    let book = &tenant.client().await?.chain().book;
    match other.and_then(|other| other.network.refusal_in(book, &service.name)) {
        // The tenant means the one that has moved, and must not take it for ended.
        Some(refusal) if !was_live => return Err(refusal),
        Some(refusal) => tenant.warn(&refusal.message),
        None => {}
    }
    Ok(ended)
}

/// Ends a move whose replicas in the next market were those of this service.
async fn remove_staging(folder: &Folder, service: &ServiceKey) -> Result<()> {
    let relocation = Relocation::of(folder);
    let staging = relocation.staging(&service.name)?;
    if !staging.read_description()?.is_some_and(|staged| service.is_described_by(&staged)) {
        return Ok(());
    }
    staging.remove().await?;
    relocation.remove().await
}

/// Withdraws the request of an unfinished move. A request that stayed would have the controller take over replicas that
/// have ended.
fn give_up_move(tenant: &dyn Tenant, folder: &Folder, name: &str) -> Result<()> {
    let relocation = Relocation::of(folder);
    if relocation.is_unfinished() {
        tenant.warn(&format!(
            "{name} has begun to move, and this ends it in one market: the other may still bill it"
        ));
    }
    relocation.remove_request()
}
