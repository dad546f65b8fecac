//! Ends a service, after a last snapshot of its data.
//!
//! The primary is the one replica that has the data. A move takes a service to the next market, and starts its new
//! replicas from a staging folder. Ending a service also cleans up after an unfinished move.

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
        vault::require_way_to_save(tenant, service).await?;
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
        // All data is in the vault, so the primary's volumes are deleted, which its provider would keep for a day.
        // Those of a former primary stay, since they may hold writes that no snapshot has.
        tenant.client().await?.lease(primary.lease).delete_volumes().await;
        if let Err(failure) = primary.retire().await {
            tenant.warn(&format!("all data is saved, but the next start will report a loss: {failure}"));
        }
    }
    remove_staging(&folder, service).await?;

    // A description that is still in the folder belongs to another service of this name, as in another market.
    let other = folder.read_description().ok().flatten();
    let book = &tenant.client().await?.chain().book;
    match other.and_then(|other| other.network.refusal_in(book, &service.name)) {
        // Nothing was live in this market, so the tenant means the service in the other one, and must not believe that
        // it has ended.
        Some(refusal) if !was_live => return Err(refusal),
        Some(refusal) => tenant.warn(&refusal.message),
        None => {}
    }
    Ok(ended)
}

/// Removes the files of an unfinished move, if the service that has just ended is the one that the move has started in
/// the next market.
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
