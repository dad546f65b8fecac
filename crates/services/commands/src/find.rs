//! Finds a service and its controller, reads its status, and changes its description.
//!
//! The description is what the owner wants the service to be. The controller that follows it runs on this machine, or
//! is hosted: it runs in a lease, its host.

use iono_client::{Error, ErrorKind, Result};
use iono_controller::{Control, Description, Folder, Relocation, ServiceKey, Status, health, until_followed};
use iono_hosted::{Host, OwnedHost};
use iono_time::Timestamp;

use crate::tenant::Tenant;

/// Says which service is meant.
#[derive(Debug, Clone, Copy)]
pub struct Named<'a> {
    /// The service's name.
    pub name: &'a str,
    /// The escrow wallet of its spending key, if that is not found by itself.
    pub wallet: Option<u64>,
}

/// A description that its controller was given.
pub struct Changed {
    /// The handle by which commands reach the controller.
    pub control: Box<dyn Control>,
    /// The new description.
    pub description: Description,
    /// Whether a controller runs, and follows the description.
    pub has_controller: bool,
}

impl Named<'_> {
    /// The service on the chain.
    pub async fn find(self, tenant: &dyn Tenant) -> Result<ServiceKey> {
        ServiceKey::require(tenant.client().await?, self.name, self.wallet).await
    }

    /// The lease in which its controller runs, if it is hosted.
    pub async fn host(self, tenant: &dyn Tenant) -> Result<Option<Host>> {
        Host::find(tenant.client().await?, &self.find(tenant).await?).await
    }
}

impl Changed {
    /// The service's present status.
    pub async fn status(&self, tenant: &dyn Tenant, service: Named<'_>) -> Result<Status> {
        match self.control.status().await? {
            Some(status) => Ok(status),
            None => status_from_elsewhere(tenant, service).await,
        }
    }
}

/// What the service's controller reports, or else what the chain says.
pub async fn status(tenant: &dyn Tenant, service: Named<'_>) -> Result<Status> {
    let name = service.name;
    let folder = tenant.folder_of(name)?;
    if Relocation::of(&folder).is_unfinished() {
        tenant.warn(&format!("both markets may bill {name} until `iono service move {name}` has finished"));
    }
    match local_status(&folder, service).await? {
        // The local controller is superseded or its key is revoked, so a hosted one may have taken over.
        Some(local) if local.state.may_be_replaced() => match service.host(tenant).await? {
            Some(host) => host.report().await,
            None => Ok(local),
        },
        Some(local) => Ok(local),
        None => status_from_elsewhere(tenant, service).await,
    }
}

/// Ends the finding that the service has lost data, and returns what it said. A loss that the controller reports later
/// is a new finding.
pub async fn acknowledge_loss(tenant: &dyn Tenant, service: Named<'_>) -> Result<Option<String>> {
    let status = status(tenant, service).await?;
    let Some(loss) = status.finding(health::DATA_LOST) else { return Ok(None) };
    let acknowledge = |description: &mut Description| {
        description.acknowledged_loss = loss.since.map(Timestamp::from_secs);
        Ok(())
    };
    change(tenant, service, acknowledge).await?;
    Ok(Some(loss.text.clone()))
}

/// The description that the service's controller was given last.
pub async fn description(tenant: &dyn Tenant, service: Named<'_>) -> Result<Description> {
    described(&*control_of(tenant, service).await?, service).await
}

/// Changes a description, and waits until its controller follows it.
pub async fn change(
    tenant: &dyn Tenant,
    service: Named<'_>,
    edit: impl FnOnce(&mut Description) -> Result<()>,
) -> Result<Changed> {
    let control = control_of(tenant, service).await?;
    let lock = tenant.folder_of(service.name)?.lock_for_change().await?;
    let mut description = described(&*control, service).await?;
    edit(&mut description)?;
    control.set_description(&description).await?;
    let has_controller = until_followed(&*control, &description).await?;
    drop(lock);
    if !has_controller {
        let name = service.name;
        tenant.warn(&format!(
            "no controller has taken this change; it takes effect with `iono service up {name}` here"
        ));
    }
    Ok(Changed { control, description, has_controller })
}

async fn described(control: &dyn Control, service: Named<'_>) -> Result<Description> {
    control.description().await?.ok_or_else(|| {
        Error::new(ErrorKind::NotFound, format!("the controller of {} has no description", service.name))
            .hint("repeat the whole `iono service up`")
    })
}

/// What the service's controller on this machine reports, if one runs.
async fn local_status(folder: &Folder, service: Named<'_>) -> Result<Option<Status>> {
    Ok(folder.status().await?.filter(|status| service.wallet.is_none_or(|wallet| wallet == status.wallet)))
}

/// The status of a service that has no controller on this machine.
async fn status_from_elsewhere(tenant: &dyn Tenant, service: Named<'_>) -> Result<Status> {
    let service = service.find(tenant).await?;
    match Host::find(tenant.client().await?, &service).await? {
        Some(host) => host.report().await,
        None => {
            let mut status = service.status_on_chain().await?;
            tenant.folder_of(&service.name)?.complete(&mut status);
            Ok(status)
        }
    }
}

/// The way to a service's controller. One that runs on this machine is reached without the chain.
async fn control_of(tenant: &dyn Tenant, named: Named<'_>) -> Result<Box<dyn Control>> {
    let folder = tenant.folder_of(named.name)?;
    let local = local_status(&folder, named).await?;
    if local.as_ref().is_some_and(|status| !status.state.may_be_replaced()) {
        return Ok(Box::new(folder));
    }
    let service = named.find(tenant).await?;
    if let Some(host) = Host::find(tenant.client().await?, &service).await? {
        return Ok(Box::new(OwnedHost::new(host, &tenant.signer().await?, &folder)?));
    }
    let name = &service.name;
    if let Some(status) = local {
        let why =
            format!("the controller on this machine does not run {name} any more: it is {}", status.state);
        return Err(Error::new(ErrorKind::Refused, why).hint(format!(
            "use the machine of the one that does, or take the service back with `iono service up {name}`"
        )));
    }
    if folder.read_description()?.is_some_and(|description| description.wallet == service.wallet) {
        return Ok(Box::new(folder));
    }
    Err(Error::new(ErrorKind::NotFound, format!("this machine has no description of {name}"))
        .hint("use the machine of its controller, or take the service over with the whole `iono service up`"))
}
