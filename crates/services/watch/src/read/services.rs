//! Reads the services as `iono service ls` shows them.

use std::collections::BTreeSet;
use std::path::Path;

use iono_client::{Client, Result};
use iono_controller::{Control as _, Folder, ServiceKey, State, Status};

use crate::observation::{Controller, Service};

pub(super) async fn read(client: &Client, folder: &Path) -> Result<Vec<Service>> {
    let mut services = Vec::new();
    for status in iono_hosted::list(client, folder, None).await? {
        if status.state == State::ENDED {
            continue;
        }
        if runs_elsewhere(client, folder, &status).await? {
            services.push(Service { controller: Controller::Elsewhere, ..service(status) });
        } else {
            services.push(service(status));
        }
    }
    Ok(services)
}

/// Reads those of the named services whose controllers answer on this machine. It needs no chain.
pub(super) async fn read_local(names: &BTreeSet<String>, folder: &Path) -> Vec<Service> {
    let mut services = Vec::new();
    for name in names {
        let Ok(folder) = Folder::of_service(folder, name) else { continue };
        let status = folder.status().await.ok().flatten();
        services.extend(status.filter(|status| !status.state.may_be_replaced()).map(service));
    }
    services
}

async fn runs_elsewhere(client: &Client, folder: &Path, status: &Status) -> Result<bool> {
    if status.state != State::NoController || status.host_lease.is_some() {
        return Ok(false);
    }
    let service = ServiceKey::require(client, &status.name, Some(status.wallet)).await?;
    service.seems_controlled_elsewhere(status, &Folder::of_service(folder, &status.name)?).await
}

fn service(status: Status) -> Service {
    let has_controller = status.controller.is_some();
    // A controller knows the primary only once it has read the vault, which also has the losses.
    let has_read_vault = status.snapshots.is_none_or(|snapshots| snapshots.primary.is_some());
    Service {
        name: status.name,
        controller: if has_controller { Controller::Answers } else { Controller::Missing },
        knows_losses: has_controller && has_read_vault,
        findings: status.findings,
        outages: status.outages,
    }
}
