//! Carries out a plan: starts a new host, which is the lease that runs a service's controller, or brings the running
//! one up to date.
//!
//! The controller needs the secret of a signer, the account that may use the service's spending key. A host's provider
//! keeps whatever secret it has seen. So each host has a signer of its own, and a host that was left half installed is
//! replaced and not continued. A lease is marked as renewing last, when its controller runs.

use std::fs::File;
use std::time::{Duration, SystemTime};

use iono_client::leases::existing_lease;
use iono_client::spending_keys::{GasBalance, GasMoney};
use iono_client::{Error, ErrorContext as _, ErrorKind, PrivateKeySigner, Result};
use iono_controller::folder::{IMAGES_FOLDER, SIGNER_FILE};
use iono_controller::{
    Description, HOST_RENEWAL_TIME, ServiceKey, SignerSecret, Signers, groups, renew_host_for,
};
use iono_primitives::LeaseId;
use iono_tasks::Backoff;
use iono_time::days;

use crate::host::Host;
use crate::owned::OwnedHost;
use crate::plan::Plan;
use crate::report::{domain_advice, public_url};
use crate::survey::RunningHost;
use crate::{Progress, budget, host, order};

/// The retries while a command waits for a new host's controller. A controller needs some seconds for its first status,
/// and longer on a busy machine.
const START_RETRY: Backoff = Backoff::constant(Duration::from_secs(1)).attempts(180);
/// For how long a host renews if it runs an image that the owner has named. A controller usually postpones the end of
/// its host's renewal while it runs, but the `iono` in such an image may be too old to do that.
const PUBLISHED_IMAGE_RENEWAL_TIME: Duration = days(365);

/// The owner's side of a service whose spending key exists and has its deposit.
pub struct Owner<'a> {
    /// The service and its spending key.
    pub service: &'a ServiceKey,
    /// The owner's key. The signers and the seal are derived from it.
    pub account: &'a PrivateKeySigner,
    /// What a signer should have for gas.
    pub gas: &'a GasMoney,
}

impl Owner<'_> {
    fn signers(&self) -> Signers {
        Signers::new(self.account.clone(), self.service)
    }
}

impl Plan {
    /// Returns when a renewing host runs the description, to which it adds the host's address and reserve.
    pub async fn carry_out(
        mut self,
        owner: &Owner<'_>,
        description: &mut Description,
        progress: Progress<'_>,
    ) -> Result<OwnedHost> {
        // A dry run has nothing more to show, and must copy nothing.
        self.client.sender().await?.finish()?;
        match self.survey.running.take() {
            Some(running) => Box::pin(self.update(running, owner, description, progress)).await,
            None => Box::pin(self.start(owner, description, progress)).await,
        }
    }

    async fn start(
        &self,
        owner: &Owner<'_>,
        description: &mut Description,
        progress: Progress<'_>,
    ) -> Result<OwnedHost> {
        let service = owner.service;
        let was_hosted = host::is_hosted(service).await?;
        let host = match self.rent_and_fill(service, description, progress).await {
            Ok(host) => host,
            // No secret has left this machine, so the service can still run anywhere.
            Err(error) if !was_hosted => {
                service.end_group(groups::host(&service.name)).await?;
                return Err(error);
            }
            Err(error) => return Err(error),
        };
        let owned = OwnedHost::new(host, owner.account, &self.folder)?;
        let host = &owned.host;
        // An earlier controller has worked until here. Now it loses its rights, and with them its way to the replicas.
        progress("giving the host a signer of its own");
        let installed = async {
            let secret = owner.signers().replace(&self.client, owner.gas).await?;
            end_other_hosts(host, progress).await?;
            host.volume.write(SIGNER_FILE, secret.to_hex().as_bytes()).await?;
            let period_seconds = period_seconds(host).await?;
            complete(description, host, period_seconds, progress).await?;
            owned.write(description, &self.wanted, &[]).await?;
            wait_for_controller(host).await?;
            self.mark_as_renewing(host, period_seconds).await
        };
        match installed.await {
            Ok(()) => Ok(owned),
            Err(error) => Err(order::give_up(&host.lease, error).await),
        }
    }

    /// Rents a lease that has all but the secrets.
    async fn rent_and_fill(
        &self,
        service: &ServiceKey,
        description: &Description,
        progress: Progress<'_>,
    ) -> Result<Host> {
        let rental = order::rent(self, service, description, progress).await?;
        let host = Host::new(&self.client, service, rental.lease);
        // Copying the images takes time, in which another command may have begun a host of its own. So the claim is
        // checked after it, as the last step before the signer is replaced.
        let filled = async {
            self.send_images(&host, progress).await?;
            rental.require_claim(service).await
        };
        match filled.await {
            Ok(()) => Ok(host),
            Err(error) => Err(order::give_up(&host.lease, error).await),
        }
    }

    async fn update(
        &self,
        running: RunningHost,
        owner: &Owner<'_>,
        description: &mut Description,
        progress: Progress<'_>,
    ) -> Result<OwnedHost> {
        let owned = OwnedHost::new(
            Host::new(&self.client, owner.service, running.lease),
            owner.account,
            &self.folder,
        )?;
        let host = &owned.host;
        let secret = owner.signers().current().await?.ok_or_else(|| {
            Error::new(ErrorKind::Refused, "the host has lost its signer meanwhile")
                .hint("repeat the command")
        })?;
        self.refill_gas(&secret, owner.gas).await?;
        if running.manifest != self.wanted {
            progress("restarting the host with another program, domain or disk");
            self.update_lease(host, &secret).await?;
        }
        self.send_images(host, progress).await?;
        let period_seconds = period_seconds(host).await?;
        complete(description, host, period_seconds, progress).await?;
        owned.write(description, &self.wanted, &running.history).await?;
        // A running gateway can take new API keys, but other changes of its settings need a restart.
        let earlier = self.survey.description.as_ref();
        if earlier.is_some_and(|earlier| !earlier.listener.has_same_sockets(&description.listener)) {
            progress("restarting the host with the new settings");
            host.lease.restart(None).await?;
        }
        self.mark_as_renewing(host, period_seconds).await?;
        end_other_hosts(host, progress).await?;
        Ok(owned)
    }

    async fn mark_as_renewing(&self, host: &Host, period_seconds: u32) -> Result<()> {
        let is_packed = self.wanted.program.packed_release.is_some();
        let span = if is_packed { HOST_RENEWAL_TIME } else { PUBLISHED_IMAGE_RENEWAL_TIME };
        renew_host_for(&self.client, LeaseId(host.lease.id()), period_seconds, span).await
    }

    /// Updates the host's lease to a new manifest. The signer sends the update, so that the daily limit bounds its
    /// cost. An update by the owner would have no bound, although the host's provider has a say in both the new price
    /// and the time for which it is paid.
    async fn update_lease(&self, host: &Host, secret: &SignerSecret) -> Result<()> {
        let owners_client = self.client.clone();
        let builder = self
            .client
            .builder_for_signer(secret.signer())
            .wallet(host.service.wallet)
            .on_event(move |event| owners_client.emit(event));
        let mut client = builder.connect().await?;
        if let Some(packed) = &self.packed_folder {
            client = client.with_image_folder(packed.path());
        }
        let updated =
            client.lease(host.lease.id()).update(&self.manifest, self.price.max_rate.as_deref()).await?;
        updated.change.and_then(|change| change.problem).map_or(Ok(()), Err)
    }

    async fn send_images(&self, host: &Host, progress: Progress<'_>) -> Result<()> {
        for archive in &self.archives {
            progress("copying an image of the replicas to the host");
            // A copy keeps the file's time, and the controller deletes old archives that its description lacks.
            let touched = File::open(archive).and_then(|file| file.set_modified(SystemTime::now()));
            touched.or_fail(ErrorKind::Setup, format_args!("cannot change {}", archive.display()))?;
            host.volume.upload(archive, &format!("{IMAGES_FOLDER}/")).await?;
        }
        Ok(())
    }

    async fn refill_gas(&self, secret: &SignerSecret, full: &GasMoney) -> Result<()> {
        let held = GasBalance::read(self.client.chain(), secret.address()).await?.money;
        self.client.send_gas_money(secret.address(), &full.refill_of(&held)).await
    }
}

/// Ends the leases and orders of earlier hosts and of interrupted commands.
async fn end_other_hosts(host: &Host, progress: Progress<'_>) -> Result<()> {
    for lease in host.service.end_hosts_but(host.lease.id()).await? {
        progress(&format!("lease {lease} of an earlier host is closed"));
    }
    Ok(())
}

/// The seconds by which a host renews. A host renews by the time that was ordered, over which its provider has spread
/// the gas. The lease's own duration tells that only until the first renewal.
async fn period_seconds(host: &Host) -> Result<u32> {
    match host.lease.renewal().await? {
        Some(renewal) => Ok(renewal.period_seconds),
        None => Ok(existing_lease(host.client.chain(), host.lease.id()).await?.duration),
    }
}

/// Adds to the description what only the lease can tell.
async fn complete(
    description: &mut Description,
    host: &Host,
    period_seconds: u32,
    progress: Progress<'_>,
) -> Result<()> {
    let lease = existing_lease(host.client.chain(), host.lease.id()).await?;
    let period_cost = lease.rate().extension_cost(0, period_seconds.into(), lease.decimals, lease.payer_fee);
    description.terms.reserve = budget::reserve(period_cost, period_seconds);
    let urls = host.urls().await?;
    description.listener.public_url = public_url(&urls);
    if let Some(advice) = domain_advice(&urls) {
        progress(&advice);
    }
    Ok(())
}

async fn wait_for_controller(host: &Host) -> Result<()> {
    let mut retries = START_RETRY.start();
    while !matches!(host.read_status().await, Ok(Some(_))) {
        if !retries.wait().await {
            let lease = host.lease.id();
            return Err(Error::new(
                ErrorKind::Workload,
                format!("the controller in lease {lease} does not start"),
            )
            .hint(format!("`iono logs {lease}` may say why; --host-rpc gives it another way to the chain")));
        }
    }
    Ok(())
}
