//! Rents the lease of a new host, in which a service's controller will run.
//!
//! The spending key lists a service's hosts in a group of orders, and takes an order there only under the group's
//! latest claim, a random id. Each command writes a claim of its own first. So of two commands that start a host at the
//! same time, only the later one goes on.

use iono_client::keeper::{LeaseKeeper, Workload};
use iono_client::leases::lease_words;
use iono_client::order::ProviderFilter;
use iono_client::{B256, Client, Error, ErrorKind, Lease, OrderOptions, Result};
use iono_controller::{Description, ServiceKey, groups};

use crate::plan::Plan;
use crate::{Progress, placement};

/// A lease whose container waits for its service.
pub(crate) struct Rental {
    pub(crate) lease: u64,
    /// The claim of the group of hosts under which it was ordered.
    claim: B256,
}

impl Rental {
    /// Fails if another command has written a newer claim since this lease was ordered.
    pub(crate) async fn require_claim(&self, service: &ServiceKey) -> Result<()> {
        if service.key.group(groups::host(&service.name)).await?.controller == self.claim {
            return Ok(());
        }
        Err(Error::new(
            ErrorKind::Refused,
            format!("another command has taken over the host of {}", service.name),
        )
        .hint(format!("`iono service status {}` shows what it has done", service.name)))
    }
}

/// Orders a host in the service's group of hosts, at a provider that renews leases.
pub(crate) async fn rent(
    plan: &Plan,
    service: &ServiceKey,
    description: &Description,
    progress: Progress<'_>,
) -> Result<Rental> {
    let group = groups::host(&service.name);
    let claim = B256::random();
    service.key.claim_group(group, claim).await?;
    let client = plan.client.ordering_in(service.wallet, group, claim).renewable_only();

    // This error stands if there is no filter to try.
    let mut outcome = Err(Error::new(ErrorKind::NoMatch, "no provider may run the host"));
    progress("ordering a lease for the host");
    for providers in filters(plan, service, description).await? {
        outcome = rent_from(&client, plan, providers).await;
        let found_no_provider = outcome.as_ref().is_err_and(|error| error.kind == ErrorKind::NoMatch);
        if !found_no_provider {
            break;
        }
    }
    let lease = outcome.map_err(|error| explain(error, &service.name))?;
    Ok(Rental { lease, claim })
}

/// The choices of providers to order from, one after the other until a provider bids. The first avoids the providers of
/// the service's replicas and of its lost host, so that one provider's loss does not take the host and a replica at
/// once. Later ones admit more providers.
async fn filters(
    plan: &Plan,
    service: &ServiceKey,
    description: &Description,
) -> Result<Vec<ProviderFilter>> {
    let replicas = service.status_on_chain().await?.replicas;
    let replica_providers: Vec<u32> = replicas.iter().filter_map(|replica| replica.provider).collect();
    let mut lost_hosts = Vec::new();
    if let Some(lease) = plan.survey.lost_lease {
        let provider = lease_words(plan.client.chain(), lease).await?.provider;
        // An order without a lease has no provider.
        lost_hosts.extend((provider != 0).then_some(provider));
    }
    Ok(placement::filters(&description.workload.provider_filter(), &lost_hosts, &replica_providers))
}

/// Orders one lease from these providers, and returns its number. After a failure it tries to end what it has ordered.
async fn rent_from(client: &Client, plan: &Plan, providers: ProviderFilter) -> Result<u64> {
    let options = OrderOptions { price: plan.price.clone(), providers, ..OrderOptions::default() };
    let mut rental = LeaseKeeper::new(client).rental(Workload::new(plan.manifest.clone(), options));
    let rented = rental.run(|_| Ok(())).await;
    if rented.is_err() {
        // What stays open is closed by the next `up` or `down`.
        let _ = rental.give_up().await;
    }
    rented.map(|deployed| deployed.lease)
}

/// Adds advice about hosts to the error of an order. The client's own advice is about `iono deploy`.
fn explain(error: Error, name: &str) -> Error {
    let advice = match error.kind {
        ErrorKind::NoMatch => {
            "raise --host-max-rate, or spread the providers' gas over a longer --host-period"
        }
        ErrorKind::Workload => {
            "name an image with `iono` on its PATH with --host-image, or repeat the command"
        }
        ErrorKind::Provider | ErrorKind::Timeout => "repeat the command",
        _ => return error,
    };
    Error::new(error.kind, format!("the host did not start: {}", error.message))
        .hint(format!("{advice}; `iono service down {name}` returns the deposit"))
}

/// Closes a lease that will not become a host, and returns the error that is the reason.
pub(crate) async fn give_up(lease: &Lease, reason: Error) -> Error {
    // One that stays open is closed by the next `up` or `down`.
    let _ = lease.close().await;
    reason
}
