//! `iono status`, `iono logs`, `iono events` and `iono shell`, which take a lease or the name of a service.

use iono_client::{Lease, Result};
use iono_lease_api::LogQuery;
use iono_time::machine_unix_now;

use super::lease_name;
use crate::args::lease::{Events, Logs, Shell, Status};
#[cfg(feature = "services")]
use crate::args::service::Named;
use crate::context::Context;
use crate::output::Report;

/// What the argument stands for.
enum Target {
    Lease(Box<Lease>),
    #[cfg(feature = "services")]
    Service(Named),
}

pub(super) async fn status(context: &Context, args: &Status) -> Result<Report> {
    match find(context, &args.lease).await? {
        Target::Lease(lease) => super::status::of_lease(context, &lease).await,
        #[cfg(feature = "services")]
        Target::Service(service) => super::service::status(context, &service).await,
    }
}

pub(super) async fn logs(context: &Context, args: &Logs) -> Result<Report> {
    let query = LogQuery {
        service: args.service.clone(),
        follow: args.follow,
        tail: args.tail,
        since: args.since.map(|since| machine_unix_now().saturating_sub(since.as_secs())),
    };
    match find(context, &args.lease).await? {
        Target::Lease(lease) => super::logs::of_lease(context, &lease, &query).await,
        #[cfg(feature = "services")]
        Target::Service(service) => super::service::logs::of_replicas(context, &service, &query).await,
    }
}

pub(super) async fn events(context: &Context, args: &Events) -> Result<Report> {
    let lease = find_one_lease(context, &args.lease).await?;
    super::logs::events(context, &lease, args).await
}

pub(super) async fn shell(context: &Context, args: &Shell) -> Result<Report> {
    let lease = find_one_lease(context, &args.lease).await?;
    super::shell::in_lease(context, &lease, args).await
}

/// Finds the lease that an argument names. A service stands for its main replica.
async fn find_one_lease(context: &Context, text: &str) -> Result<Lease> {
    match find(context, text).await? {
        Target::Lease(lease) => Ok(*lease),
        #[cfg(feature = "services")]
        Target::Service(service) => super::service::main_replica(context, &service).await,
    }
}

/// Finds the lease or the service that an argument names. If a lease and a service have the same name, the lease wins
/// unless it has ended.
async fn find(context: &Context, text: &str) -> Result<Target> {
    let found = lease_name::find(context, text).await;
    #[cfg(feature = "services")]
    if means_service(context, text, found.as_ref().ok()).await? {
        return Ok(Target::Service(Named { name: text.to_owned(), wallet: None }));
    }
    Ok(Target::Lease(Box::new(found?)))
}

#[cfg(feature = "services")]
async fn means_service(context: &Context, text: &str, lease: Option<&Lease>) -> Result<bool> {
    use iono_client::leases::{lease_words, state_name};
    use iono_controller::{ServiceKey, groups};

    if text.parse::<u64>().is_ok() || groups::check_name(text).is_err() {
        return Ok(false);
    }
    let client = context.client().await?;
    if let Some(lease) = lease
        && state_name(&lease_words(client.chain(), lease.id()).await?) != "closed"
    {
        return Ok(false);
    }
    match ServiceKey::find(client, text, None).await? {
        Some(service) => service.is_live().await,
        None => Ok(false),
    }
}
