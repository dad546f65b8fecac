//! What `iono service up` and `down` do with the vault that stores the snapshots of a service with volumes.
//!
//! The *primary* is the one replica that has the service's data. It `is_open` while its lease runs. `up` creates the
//! vault, and refuses to replace a primary by a replica without volumes. `down` takes a last snapshot of the primary.

use iono_client::{Error, ErrorKind, Result};
use iono_controller::vault::{self, Primary};
use iono_controller::{Description, ServiceKey};
use iono_storage::{Access, InitOptions};

use crate::tenant::Tenant;

/// Creates the vault for the service's snapshots unless it exists, and adds its credential to the description.
pub(crate) async fn provide(
    tenant: &dyn Tenant,
    options: &InitOptions,
    description: &mut Description,
) -> Result<()> {
    let access = tenant.vault_access(vault::name(&description.name)).await?;
    vault::provide(description, &access, options, &|text| tenant.note(text)).await?;
    if !access.client.is_dry_run() {
        fit_daily_limit(tenant, description, &access).await;
    }
    Ok(())
}

/// Raises the vault's daily limit to fit the snapshots. A service has to start also while its vault is away, so a
/// failure is a warning.
async fn fit_daily_limit(tenant: &dyn Tenant, description: &Description, access: &Access) {
    let vault = &access.name;
    match vault::fit_daily_limit(description, access).await {
        Ok(Some(limit)) => tenant.note(&format!(
            "raised the daily limit of the vault {vault} to {limit}, to fit the snapshots of full volumes"
        )),
        Ok(None) => {}
        Err(failure) => tenant.warn(&format!(
            "the daily limit of the vault {vault} may be too low for the snapshots until you repeat this: {failure}"
        )),
    }
}

/// Fails if the service may have a replica with data. A machine without the service's description, or with that of an
/// earlier service of this name, would otherwise replace a replica with data by one without.
pub(crate) async fn require_no_data(
    tenant: &dyn Tenant,
    service: &ServiceKey,
    has_description: bool,
) -> Result<()> {
    let has_data = match primary(tenant, service).await {
        Ok(primary) => primary.is_some_and(|primary| primary.is_open),
        // The closed vault of an earlier service never opens again, and must not block its name for ever.
        Err(_) if has_description => false,
        Err(_) if service.status_on_chain().await?.replicas.is_empty() => false,
        Err(failure) => return Err(failure),
    };
    if !has_data {
        return Ok(());
    }
    Err(Error::new(
        ErrorKind::Usage,
        format!("{} has data in persistent volumes, and this would delete it", service.name),
    )
    .hint("give its file and --snapshot-every, or run `iono service down` first"))
}

/// Finds the obstacles to a last snapshot that show before the service stops answering.
pub(crate) async fn require_way_to_save(tenant: &dyn Tenant, service: &ServiceKey) -> Result<()> {
    let refusal = |failure: Error, remedy: &str| {
        Error::new(failure.kind, format!("cannot take a last snapshot: {failure}"))
            .hint(format!("nothing has changed: {remedy}; --no-snapshot gives up the latest writes"))
    };
    let access = tenant.vault_access(vault::name(&service.name)).await?;
    let has_key = vault::require_owners_key(service, &access).await;
    has_key.map_err(|failure| refusal(failure, "repeat the command with the owner's key"))?;
    let is_writable = match primary(tenant, service).await {
        Ok(Some(primary)) if primary.is_open => primary.require_writable_vault().await,
        other => other.map(drop),
    };
    is_writable.map_err(|failure| refusal(failure, "repeat the command when the vault works"))
}

/// Takes the last snapshot, if the service has a replica with data.
pub(crate) async fn save(
    tenant: &dyn Tenant,
    service: &ServiceKey,
    on_stored: &(dyn Fn(u64) + Sync),
) -> Result<Option<Primary>> {
    let name = &service.name;
    let saved = async {
        let Some(primary) = primary(tenant, service).await? else { return Ok(None) };
        let last = match primary.save(tenant.client().await?, on_stored).await {
            // Ending the service deletes nothing of a lease that has ended.
            Err(failure) if !primary.is_open => {
                tenant.warn(&format!("what was written since the latest snapshot is not saved: {failure}"));
                return Ok(None);
            }
            last => last?,
        };
        let vault = vault::name(name);
        tenant.note(&format!("the last snapshot is {}; the vault {vault} stays, and is billed", last.name()));
        Ok(Some(primary))
    };
    saved.await.map_err(|failure: Error| {
        Error::new(failure.kind, format!("cannot take a last snapshot: {failure}")).hint(format!(
            "the service no longer answers, and its leases are still billed: repeat the command, or start it again with \
             `iono service up {name}`; --no-snapshot gives up the latest writes"
        ))
    })
}

/// The one replica that has the service's data, if there is one.
async fn primary(tenant: &dyn Tenant, service: &ServiceKey) -> Result<Option<Primary>> {
    vault::primary(service, &tenant.vault_access(vault::name(&service.name)).await?).await
}
