//! Reads the argument that stands for a lease: its number, its name, or the id or name of its job.

use iono_client::{Lease, Result};

use crate::context::Context;

pub(super) async fn find(context: &Context, text: &str) -> Result<Lease> {
    let number = number(context, text).await?;
    Ok(context.client().await?.lease(number))
}

/// The number of the lease, which is also that of its order.
pub(super) async fn number(context: &Context, text: &str) -> Result<u64> {
    let client = context.client().await?;
    #[cfg(feature = "jobs")]
    let of_job = context.home.jobs().leases_of(client, text).await?;
    #[cfg(not(feature = "jobs"))]
    let of_job: Vec<u64> = Vec::new();
    match text.parse() {
        // The id of a job may happen to have only digits.
        Ok(number) if of_job.is_empty() => Ok(number),
        _ => client.find_lease(text, &of_job).await,
    }
}

/// Warns if an update changes a lease's name. An update by number gives the lease the name of its file, which may undo
/// `--name`.
pub(super) async fn warn_if_renamed(context: &Context, lease: u64, name: &str) -> Result<()> {
    if let Some(old) = context.client().await?.lease_name(lease).await?.filter(|old| old != name) {
        context.output.warn(&format!(
            "a change by this file renames `{old}` to `{name}`; `iono update {old} FILE` keeps the name"
        ));
    }
    Ok(())
}

/// Warns if a running lease already has the name that a new one is about to get. That is no error, since scripts deploy
/// one file many times.
pub(super) async fn warn_if_running(context: &Context, name: &str) -> Result<()> {
    if let Some(lease) = context.client().await?.running_leases_named(name).await?.last() {
        context.output.warn(&format!(
            "`{name}` already runs as lease {lease}, and this rents another; \
             `iono update {lease} FILE` changes that one, and --name tells them apart"
        ));
    }
    Ok(())
}
