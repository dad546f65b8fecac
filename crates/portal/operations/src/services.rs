//! The requests about services. A service can spend only what its spending key holds, so that balance is what counts
//! against the server's spending limit.
//!
//! The work is done by `commands`, the code behind `iono service`. Before it pays, it shows a `Commitment` to an
//! `approve` closure: the new `deposit`, and the balance that the key has already (`free`). This module takes those
//! from the limit, and gives back what the key returns when the service ends.

mod request;
mod tenant;

use std::sync::atomic::{AtomicBool, Ordering};

use futures::stream::{self, BoxStream};
use futures::{FutureExt as _, StreamExt as _};
use iono_client::lease::LogQuery;
use iono_client::{Error, ErrorKind, Result, U256};
use iono_controller::{
    Control, Description, Ended, ReplicaLine, ServiceKey, State, Status, until_settled, usual_timeout,
};
use iono_service_commands::{self as commands, Commitment, Ending, Named, Started};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use self::request::replica_range;
pub use self::request::{ServiceRequest, SnapshotRequest};
use self::tenant::Tenant;
use crate::field_names::with_field_names;
use crate::leases::{LogOptions, MAX_ITEMS, first_items};
use crate::limit::Subject;
use crate::operations::Operations;

/// Another number of replicas.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ScaleRequest {
    /// A number such as `3`, or a range such as `0-4` within which the load decides.
    pub replicas: String,
    /// Whether the answer comes without waiting for the replicas.
    #[serde(default)]
    pub no_wait: bool,
}

/// How a service ends.
#[derive(Debug, Default, Deserialize, JsonSchema)]
pub struct DownOptions {
    /// Whether the service gives up what was written since its latest snapshot.
    #[serde(default)]
    pub no_snapshot: bool,
}

/// A new API key of a service's gateway.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ApiKeyRequest {
    /// A label that says whose key it is.
    pub label: String,
}

/// An API key that was made. From the first one on, every visitor needs a key.
#[derive(Serialize, JsonSchema)]
pub struct NewApiKey {
    /// The label that says whose key it is.
    pub label: String,
    /// The key, which is shown only here.
    pub api_key: String,
}

/// Who may use a service.
#[derive(Debug, Serialize, JsonSchema)]
pub struct ApiKeys {
    /// Whether visitors need no key.
    pub open: bool,
    /// The labels of the keys, oldest first.
    pub labels: Vec<String>,
}

impl ApiKeys {
    fn of(description: &Description) -> Self {
        let labels = description.listener.api_key_labels().into_iter().map(str::to_owned).collect();
        Self { open: description.listener.api_keys.is_none(), labels }
    }
}

fn named(name: &str) -> Named<'_> {
    Named { name, wallet: None }
}

impl Operations {
    /// The key's services, by default only those that have not ended.
    pub async fn services(&self, with_ended: bool) -> Result<Vec<Status>> {
        let mut services = iono_hosted::list(&self.client, &self.services_folder, None).await?;
        services.retain(|status| with_ended || status.state != State::ENDED || !status.warnings.is_empty());
        Ok(services)
    }

    /// How a service is doing.
    pub async fn service(&self, name: &str) -> Result<Status> {
        commands::status(&Tenant::new(self), named(name)).await
    }

    /// Starts or updates a service. It outlives the server.
    pub async fn start_service(&self, name: &str, request: ServiceRequest) -> Result<Started> {
        self.start_service_with_progress(name, request, |_| {}).await
    }

    /// [`Operations::start_service`] that passes the new API key, if any, to `on_installed` before it waits for the replicas.
    pub async fn start_service_with_progress(
        &self,
        name: &str,
        mut request: ServiceRequest,
        on_installed: impl FnOnce(Option<&str>),
    ) -> Result<Started> {
        let tenant = Tenant::new(self);
        let vault_deposit = request.vault_deposit().map(|text| self.token.parse(text)).transpose()?;
        let is_new = ServiceKey::find(&self.client, name, None).await?.is_none();
        // Another request for the same name may be paying, so a failure gives back only what this one has taken.
        let has_created = AtomicBool::new(false);
        let approve = |commitment: &Commitment<'_>| {
            self.take_from_limit(name, commitment, vault_deposit.unwrap_or_default())?;
            if is_new {
                let is_first_request = self.created.lock().insert(Subject::Service(name.to_owned()));
                has_created.store(is_first_request, Ordering::Relaxed);
            }
            Ok(())
        };
        let options = request.options(self, &approve)?;
        let setup = request.setup(self, name)?;
        let installed = match self.unless_stopped(Box::pin(commands::up(&tenant, setup, &options))).await {
            Ok(installed) => installed,
            Err(failure) => {
                if has_created.load(Ordering::Relaxed) {
                    self.give_back_unless_funded(name).await;
                }
                return Err(failure);
            }
        };
        on_installed(installed.api_key());
        if !request.no_wait {
            self.wait_for_replicas(&tenant, installed.control(), &installed.description).await;
        }
        let mut started = installed.started().await?;
        started.status.warnings.extend(tenant.into_warnings().iter().map(|text| with_field_names(text)));
        Ok(started)
    }

    /// Changes a service's number of replicas.
    pub async fn scale_service(&self, name: &str, request: ScaleRequest) -> Result<Status> {
        let tenant = Tenant::new(self);
        let range = replica_range(&request.replicas)?;
        let service = named(name).find(&tenant).await?;
        let free = Some(service.key.info().await?.free);
        let resize = |description: &mut Description| {
            // More replicas use up the key's balance sooner. Fewer are allowed whatever is left of the limit.
            let grows = range.min > description.replicas.min || range.max > description.replicas.max;
            if grows {
                let without_deposit = Commitment { token: service.key.token(), free, deposit: U256::ZERO };
                let vault_deposit = U256::ZERO;
                self.take_from_limit(name, &without_deposit, vault_deposit)?;
            }
            description.replicas.min = range.min;
            description.replicas.max = range.max;
            description.check_replica_count()
        };
        let changed = self.unless_stopped(commands::change(&tenant, named(name), resize)).await?;
        if changed.has_controller && !request.no_wait {
            self.wait_for_replicas(&tenant, &*changed.control, &changed.description).await;
        }
        let mut status = changed.status(&tenant, named(name)).await?;
        status.warnings.extend(tenant.into_warnings());
        Ok(status)
    }

    /// Ends a service. What its key returns goes back to the limit.
    pub async fn end_service(&self, name: &str, options: DownOptions) -> Result<Ended> {
        let tenant = Tenant::new(self);
        let service = named(name).find(&tenant).await?;
        let ending = Ending { skips_snapshot: options.no_snapshot, on_stored: &drop };
        let mut ended = commands::down(&tenant, &service, ending).await?;
        let subject = Subject::Service(name.to_owned());
        self.limit.give_back(&subject, service.key.token().parse(&ended.returned)?);
        self.limit.forget(&subject);
        self.created.lock().remove(&subject);
        ended.warnings.extend(tenant.into_warnings());
        Ok(ended)
    }

    /// What the replicas have written so far.
    pub async fn service_log(&self, name: &str, options: LogOptions) -> Result<Vec<ReplicaLine>> {
        first_items(self.replica_lines(name, options, false).await?).await
    }

    /// The log, with new lines and those of later replicas. It does not end.
    pub async fn follow_service_log(
        &self,
        name: &str,
        options: LogOptions,
    ) -> Result<BoxStream<'static, Result<ReplicaLine>>> {
        self.replica_lines(name, options, true).await
    }

    async fn replica_lines(
        &self,
        name: &str,
        options: LogOptions,
        follow: bool,
    ) -> Result<BoxStream<'static, Result<ReplicaLine>>> {
        let service = named(name).find(&Tenant::new(self)).await?;
        let query = LogQuery { follow, ..options.into_query() };
        let (sender, mut receiver) = mpsc::channel(MAX_ITEMS);
        let too_slow = |_| Error::new(ErrorKind::Failed, "the replicas write more lines than are read");
        // A replica whose log cannot be read is about to be replaced, and the service's status tells of that.
        let reading = async move {
            service.read_logs(&query, |line| sender.try_send(line).map_err(too_slow), |_, _| {}).await
        };
        // The returned stream also drives `reading`, which adds an item only if it fails.
        let failure = reading.into_stream().filter_map(|ended| std::future::ready(ended.err().map(Err)));
        let lines = stream::poll_fn(move |context| receiver.poll_recv(context)).map(Ok);
        Ok(stream::select(lines, failure).boxed())
    }

    /// The labels of a service's API keys.
    pub async fn api_keys(&self, name: &str) -> Result<ApiKeys> {
        Ok(ApiKeys::of(&commands::description(&Tenant::new(self), named(name)).await?))
    }

    /// Makes an API key.
    pub async fn add_api_key(&self, name: &str, request: ApiKeyRequest) -> Result<NewApiKey> {
        let mut api_key = String::new();
        let add = |description: &mut Description| {
            api_key = description.listener.add_api_key(&request.label)?;
            Ok(())
        };
        commands::change(&Tenant::new(self), named(name), add).await?;
        Ok(NewApiKey { label: request.label, api_key })
    }

    /// Removes an API key. Without the last one, the gateway refuses everybody.
    pub async fn remove_api_key(&self, name: &str, label: &str) -> Result<ApiKeys> {
        let remove = |description: &mut Description| description.listener.remove_api_key(label);
        let changed = commands::change(&Tenant::new(self), named(name), remove).await?;
        Ok(ApiKeys::of(&changed.description))
    }

    /// Takes a service's new deposit from the limit. If the limit does not count the service yet, it also takes the
    /// balance that the spending key has already.
    /// The deposit for the service's vault is taken too, and never goes back to the limit.
    fn take_from_limit(&self, name: &str, commitment: &Commitment<'_>, vault_deposit: U256) -> Result<()> {
        let service = Subject::Service(name.to_owned());
        let is_counted = self.limit.taken(&service).is_some();
        let uncounted_balance = if is_counted { U256::ZERO } else { commitment.free.unwrap_or_default() };
        let for_service = commitment.deposit.saturating_add(uncounted_balance);

        // The vault's part is only reserved at first, so that it goes back if the limit refuses the service's part.
        let vault = Subject::Vault(name.to_owned());
        let taken_for_vault = self.limit.taken(&vault).unwrap_or_default();
        let vault_reservation = self.limit.reserve(vault_deposit.saturating_sub(taken_for_vault))?;
        self.limit.take(service, commitment.token, for_service)?;
        vault_reservation.assign(vault);
        Ok(())
    }

    /// Gives a service's deposit back to the limit if the service has no spending key. A deposit is sent only to a key
    /// that the chain shows.
    async fn give_back_unless_funded(&self, name: &str) {
        let subject = Subject::Service(name.to_owned());
        if matches!(ServiceKey::find(&self.client, name, None).await, Ok(None)) {
            let all_that_was_taken = U256::MAX;
            self.limit.give_back(&subject, all_that_was_taken);
            self.limit.forget(&subject);
            self.created.lock().remove(&subject);
        }
    }

    /// Waits for a service's replicas. A service that does not get there still exists and may have a new API key, so
    /// that is a warning in the answer.
    async fn wait_for_replicas(&self, tenant: &Tenant<'_>, control: &dyn Control, description: &Description) {
        let settled = until_settled(control, description, usual_timeout(description), drop);
        if let Err(failure) = self.unless_stopped(settled).await {
            commands::Tenant::warn(tenant, &failure.message);
        }
    }
}
