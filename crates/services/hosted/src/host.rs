//! The lease in which a service's controller runs, as commands reach it.

use iono_client::{Client, Lease, Result};
use iono_controller::folder::STATUS_FILE;
use iono_controller::{ServiceKey, Status, groups};

use crate::volume::Volume;

/// A controller writes its status every ten seconds. One that has not done so for this long hangs.
const MAX_STATUS_AGE_SECONDS: u64 = 120;

/// The host of a service. Its lease may have ended, and its provider may be gone.
pub struct Host {
    pub(crate) client: Client,
    pub(crate) service: ServiceKey,
    pub(crate) lease: Lease,
    pub(crate) volume: Volume,
}

impl Host {
    /// Finds a service's host on the chain. A service is hosted from `up --hosted` until `down`.
    pub async fn find(client: &Client, service: &ServiceKey) -> Result<Option<Self>> {
        if !is_hosted(service).await? {
            return Ok(None);
        }
        let lease = match service.host_lease().await? {
            Some(open) => Some(open),
            None => service.key.orders_of(groups::host(&service.name), 0).await?.pop(),
        };
        Ok(lease.map(|lease| Self::new(client, service, lease)))
    }

    pub(crate) fn new(client: &Client, service: &ServiceKey, lease: u64) -> Self {
        Self {
            client: client.clone(),
            service: service.clone(),
            lease: client.lease(lease),
            volume: Volume::of(client.lease(lease)),
        }
    }

    /// The host's lease, whose log is the controller's.
    pub fn lease(&self) -> &Lease {
        &self.lease
    }

    /// The controller's status, if it has written one lately.
    pub(crate) async fn read_status(&self) -> Result<Option<Status>> {
        let reading = self.volume.read(STATUS_FILE).await?;
        let Some(content) = reading.content else { return Ok(None) };
        // The host's provider can write anything into the file, but cannot make it that of another service.
        let status = Status {
            name: self.service.name.clone(),
            wallet: self.service.wallet,
            host_lease: Some(self.lease.id()),
            ..Status::from_json(&content)?
        };
        Ok((reading.host_time.saturating_sub(status.written_at) <= MAX_STATUS_AGE_SECONDS).then_some(status))
    }
}

/// Whether the service is hosted. The spending key lists a service's hosts in a group of orders, whose claim is zero
/// until the first host is ordered, and `ENDED` after `down`.
pub(crate) async fn is_hosted(service: &ServiceKey) -> Result<bool> {
    let claim = service.key.group(groups::host(&service.name)).await?.controller;
    Ok(!claim.is_zero() && claim != groups::ENDED)
}
