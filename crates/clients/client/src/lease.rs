//! Leases: status, logs, usage, shell, ports, files, update, extension and close.

mod caps;
mod check;
mod close_all;
pub(crate) mod completion;
mod copy;
mod elsewhere;
pub(crate) mod endpoints;
mod extension_check;
pub(crate) mod find_order;
mod forward;
mod gas;
mod health;
mod kept_volumes;
mod list;
mod logs;
pub(crate) mod manifest;
mod mark;
mod names;
mod notice;
mod outage;
mod own_images;
mod payment;
pub(crate) mod problems;
mod renewal;
mod replica;
mod rollout;
mod signed_quote;
mod status;
pub(crate) mod terms;
mod update;
mod usage;
mod volumes;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use alloy::primitives::U256;
use iono_bindings::LeaseWords;
use iono_error::{Error, ErrorKind, Result};
pub use iono_lease_api::{
    AccessEntry, EventQuery, FilePath, Hosting, LeaseAccesses, LeaseEvent, LeaseStatus, LogLine, LogQuery,
    Notice, ServiceStatus, ShellInput, ShellOutput, ShellRequest, ShellSession, TtySize,
};
use iono_reader::token::Token;
use iono_transactor::tx::{Step, StepReceipt};
use schemars::JsonSchema;
use serde::Serialize;

pub use self::check::{CheckOptions, Checked, CheckedGpus};
pub use self::close_all::Ending;
pub use self::copy::{CachedUpload, Downloaded, Uploaded};
pub use self::elsewhere::LeaseFromElsewhere;
pub use self::endpoints::PublicPort;
pub use self::forward::{PortForward, relay};
pub use self::health::LeaseHealth;
pub use self::list::{LeaseList, LeaseOverview, LeaseSummary, OrderRecord, ServiceSummary};
pub use self::manifest::{AgreedManifest, ManifestSent, ManifestSource};
pub use self::mark::Marked;
pub(crate) use self::payment::ReplicaVolumes;
pub use self::payment::{Closed, Extended, Rated};
pub use self::replica::Replica;
pub use self::status::{LeaseDetails, OrderDetails, Status};
pub use self::update::{Change, Updated};
pub use self::usage::{LeaseUsage, ReplicaUsage};
pub use self::volumes::{Volumes, awaits_restore};
use crate::client::Client;
use crate::event::Event;
use crate::leases::existing_lease;
pub use crate::name::check_name;
use crate::remote::{Permission, RemoteContext, RemoteLease};
pub use crate::restorer::Restorer;

/// Is asked before a payment, with the most that it can cost in the token's smallest unit. An error stops the payment.
pub type Approval<'a> = &'a (dyn Fn(&Token, U256) -> Result<()> + Sync);

/// A handle of a lease. Each operation reads the provider's address and the account's rights from the chain, so a
/// handle stays valid. Dropping it does not close the lease.
#[derive(Debug, Clone)]
pub struct Lease {
    client: Client,
    id: u64,
    /// Whether [`Event::OnLightNode`] was reported.
    has_warned: Arc<AtomicBool>,
}

/// A restarted workload.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct Restarted {
    /// The lease's number.
    pub lease: u64,
    /// The service; `None` for all.
    pub service: Option<String>,
}

impl Client {
    /// The lease with this number. Nothing is read yet.
    pub fn lease(&self, id: u64) -> Lease {
        Lease { client: self.clone(), id, has_warned: Arc::default() }
    }
}

impl Lease {
    /// The lease's number, which is that of its order.
    pub fn id(&self) -> u64 {
        self.id
    }

    /// The lease's services, as the provider reports them.
    pub async fn services(&self) -> Result<Vec<ServiceStatus>> {
        let remote = self.connect(Permission::Read).await?;
        let status = remote.api.status(remote.lease).await;
        Ok(status.or_remote("the provider does not say which services there are")?.services)
    }

    /// What the machine that runs it serves, by its own statement.
    pub async fn hosting(&self) -> Result<Hosting> {
        self.connect(Permission::Read).await?.hosting().await
    }

    /// Who has used the lease's API or has tried to, as the provider has recorded it (SP-54).
    pub async fn accesses(&self) -> Result<LeaseAccesses> {
        let remote = self.connect(Permission::Read).await?;
        remote.require(Hosting::ACCESSES, "a record of accesses that tenants can read").await?;
        remote.api.accesses(remote.lease).await.or_remote("the provider does not show the record of accesses")
    }

    /// The name of the lease's service; an error unless it has exactly one.
    pub async fn only_service(&self) -> Result<String> {
        let services = self.services().await?;
        let names: Vec<&str> = services.iter().map(|service| service.name.as_str()).collect();
        match names.as_slice() {
            [only] => Ok((*only).to_owned()),
            [] => Err(Error::new(ErrorKind::NotFound, format!("lease {} runs no service yet", self.id))
                .hint("`iono status` shows what it is doing")),
            several => Err(Error::new(
                ErrorKind::Usage,
                format!("lease {} has several services: {}", self.id, several.join(", ")),
            )
            .hint("say which with --service")),
        }
    }

    /// Starts a command in a service.
    pub async fn shell(&self, request: &ShellRequest) -> Result<ShellSession<Error>> {
        let remote = self.connect(Permission::Write).await?;
        replica::shell(&remote, request, None).await
    }

    /// Restarts one service, or all.
    pub async fn restart(&self, service: Option<&str>) -> Result<Restarted> {
        let remote = self.connect(Permission::Write).await?;
        remote
            .api
            .restart(remote.lease, service)
            .await
            .or_remote("the provider did not restart the workload")?;
        Ok(Restarted { lease: self.id, service: service.map(str::to_owned) })
    }

    /// Sends a call that only the lease's tenant may make.
    async fn send_as_tenant(&self, step: Step) -> Result<StepReceipt> {
        let wallet = existing_lease(self.client.chain(), self.id).await?.wallet;
        self.client.send(self.client.route_for(wallet, step).await?).await
    }

    pub(crate) async fn connect(&self, permission: Permission) -> Result<RemoteLease> {
        let words = existing_lease(self.client.chain(), self.id).await?;
        self.connect_with(words, permission).await
    }

    /// [`Lease::connect`] for a caller that has just read the lease's words.
    pub(crate) async fn connect_with(
        &self,
        words: LeaseWords,
        permission: Permission,
    ) -> Result<RemoteLease> {
        // The box keeps the state of opening a connection out of every future that asks a provider.
        let remote = Box::pin(RemoteLease::open_with(&self.client, self.id, words, permission)).await?;
        let LeaseWords { fizz, provider, .. } = remote.words;
        if fizz != 0 && permission == Permission::Write && !self.has_warned.swap(true, Ordering::Relaxed) {
            self.client.emit(Event::OnLightNode { fizz, provider });
        }
        Ok(remote)
    }
}
