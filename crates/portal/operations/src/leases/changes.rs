//! Changes a lease that runs: its time, its renewal and its manifest.
//!
//! What a change costs counts against the server's spending limit. The client calls an `approve` closure with the
//! most that it can cost before it pays. The closure takes that amount from the limit, or refuses the change.

use std::path::PathBuf;
use std::sync::Arc;

use iono_client::lease::{Extended, Rated, Restarted, Updated};
use iono_client::leases::existing_lease;
use iono_client::spending_keys::RenewalStatus;
use iono_client::token::Token;
use iono_client::{Error, ErrorKind, Result, U256};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::sync::OwnedMutexGuard;

use super::request::RenewalRequest;
use crate::limit::Subject;
use crate::manifest_input::{ManifestInput, given_manifest};
use crate::operations::Operations;

/// More time for a lease.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExtendRequest {
    /// The time to add, in seconds.
    pub seconds: u32,
}

/// Another manifest for a lease.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UpdateRequest {
    /// The new manifest.
    pub manifest: Option<ManifestInput>,
    /// The path of a manifest or a Compose file on this machine, in place of `manifest`.
    pub file: Option<PathBuf>,
    /// The highest price of other resources, in whole tokens an hour; by default the manifest's.
    pub max_rate: Option<String>,
    /// Whether a Compose file may delete the volumes that it lacks.
    #[serde(default)]
    pub delete_volumes: bool,
}

/// What to restart.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RestartRequest {
    /// One service of the manifest; by default all.
    pub service: Option<String>,
}

/// A rating of a lease's provider.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RateRequest {
    /// The number of stars, from 0 to 5.
    #[schemars(range(max = 5))]
    pub stars: u8,
}

/// Whether a lease renews.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Renewal {
    /// The lease's number.
    pub lease: u64,
    /// The lease's renewal; `null` if the lease ends with its paid time.
    pub renewal: Option<RenewalStatus>,
}

impl Operations {
    /// Pays for more time.
    pub async fn extend_lease(&self, lease: u64, request: ExtendRequest) -> Result<Extended> {
        let _lease_lock = self.lock_lease(lease).await;
        let subject = Subject::Lease(lease);
        let taken = Mutex::new(U256::ZERO);
        let approve = |token: &Token, max_cost: U256| {
            self.limit.take(subject.clone(), token, max_cost)?;
            *taken.lock() = max_cost;
            Ok(())
        };
        let extended = self.client.lease(lease).extend_approved(request.seconds, &approve).await;
        let taken = taken.into_inner();
        match &extended {
            Ok(extended) => {
                let unspent = taken.saturating_sub(extended.locked.units);
                self.limit.give_back(&subject, unspent);
            }
            // Nothing was paid.
            Err(failure) if matches!(failure.kind, ErrorKind::Funds | ErrorKind::Refused) => {
                self.limit.give_back(&subject, taken);
            }
            // The extension may still be mined.
            Err(_) => {}
        }
        extended
    }

    /// Replaces the manifest, and waits until the provider runs it. A higher price counts against the limit.
    pub async fn update_lease(&self, lease: u64, request: UpdateRequest) -> Result<Updated> {
        let manifest = given_manifest(request.manifest, request.file.as_deref(), &self.local_access)?;
        let manifest =
            manifest.ok_or_else(|| Error::new(ErrorKind::Usage, "an update needs `manifest` or `file`"))?;
        let mut manifest = manifest.delete_volumes(request.delete_volumes);
        if let Some(name) = self.client.lease_name(lease).await? {
            manifest = manifest.named(&name);
        }
        let _lease_lock = self.lock_lease(lease).await;
        let approve = |token: &Token, added: U256| self.limit.take(Subject::Lease(lease), token, added);
        let lease = self.client.lease(lease);
        self.unless_stopped(lease.update_approved(&manifest, request.max_rate.as_deref(), None, &approve))
            .await
    }

    /// Locks a lease for a change of its time or price, so that an update and an extension take turns. If they
    /// overlapped, the extension's time could be billed at the update's higher price, and the limit would not count the
    /// difference.
    async fn lock_lease(&self, lease: u64) -> OwnedMutexGuard<()> {
        let turn = Arc::clone(self.lease_turns.lock().entry(lease).or_default());
        turn.lock_owned().await
    }

    /// The lease's renewal.
    pub async fn lease_renewal(&self, lease: u64) -> Result<Renewal> {
        existing_lease(self.client.chain(), lease).await?;
        Ok(Renewal { lease, renewal: self.client.lease(lease).renewal().await? })
    }

    /// Lets the provider renew a lease that a spending key pays, in place of an earlier renewal.
    pub async fn renew_lease(&self, lease: u64, request: RenewalRequest) -> Result<Renewal> {
        let tokens = self.client.tokens().await?;
        let token = tokens.by_id(existing_lease(self.client.chain(), lease).await?.token)?;
        let budget = token.parse(&request.budget)?;
        let subject = Subject::Lease(lease);
        self.limit.take(subject.clone(), token, budget)?;

        let handle = self.client.lease(lease);
        let failure = match handle.start_renewal(&request.plan(), None).await {
            Ok(renewal) => return Ok(Renewal { lease, renewal: Some(renewal) }),
            Err(failure) => failure,
        };
        // The budget goes back only if the lease surely does not renew. The chain may have marked it as renewing before
        // a later step failed, and after a timeout that transaction may still be mined.
        let may_be_pending = matches!(failure.kind, ErrorKind::Timeout | ErrorKind::Rpc);
        if !may_be_pending && handle.renewal().await.is_ok_and(|renewal| renewal.is_none()) {
            self.limit.give_back(&subject, budget);
        }
        Err(failure)
    }

    /// Lets a lease end with its paid time. The renewal's budget goes back to the limit when the lease is closed.
    pub async fn end_renewal(&self, lease: u64) -> Result<Renewal> {
        self.client.lease(lease).set_renewal(None).await?;
        Ok(Renewal { lease, renewal: None })
    }

    /// Restarts containers.
    pub async fn restart_lease(&self, lease: u64, request: RestartRequest) -> Result<Restarted> {
        self.client.lease(lease).restart(request.service.as_deref()).await
    }

    /// Rates the lease's provider.
    pub async fn rate_lease(&self, lease: u64, request: RateRequest) -> Result<Rated> {
        self.client.lease(lease).rate(request.stars).await
    }
}
