//! Starts and ends a job's leases.

use std::time::{Duration, Instant};

use futures::future::try_join_all;
use iono_client::order::Unfinished;
use iono_client::store::DeploymentRecord;
use iono_client::{Client, Error, ErrorKind, OrderOptions, Result, U256};

use crate::context::Context;
use crate::event::JobEvent;
use crate::job::Job;
use crate::manifest::manifest;
use crate::{inputs, payment};

/// How long an order may take to be mined and decided, so that it can be ended.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(180);
const CLOSE_INTERVAL: Duration = Duration::from_millis(500);

/// Orders a rental that is in the journal, for no more than its cost there, and uploads the inputs.
pub(crate) async fn start(context: &Context, index: usize, options: OrderOptions) -> Result<()> {
    let (Context { client, job, .. }, spec) = (context, context.spec());
    let manifest = manifest(spec, &job.rental_name(index));
    let order = client.place_order_within(&manifest, &options, job.rental(index).cost).await?;
    job.update_rental(index, |rental| rental.order = Some(order.id()))?;
    let deployed = order.wait().await?;
    let (lease, provider) = (client.lease(deployed.lease), deployed.provider);
    job.update_rental(index, |rental| (rental.order, rental.provider) = (Some(lease.id()), provider))?;
    // The bid may be far below the highest price. An RPC that is behind shows no lease, or no lock.
    if let Ok((1.., cost, false)) = payment::bill(client, lease.id()).await {
        job.update_rental(index, |rental| rental.cost = cost)?;
    }
    // A light node could not be asked before.
    if spec.runs_once && !spec.needs().are_met_by(&lease.hosting().await?) {
        return Err(Error::new(
            ErrorKind::Provider,
            format!("the machine of lease {} keeps no outputs for a day", lease.id()),
        ));
    }
    context.emit(JobEvent::LeaseReady { lease: lease.id(), provider, rate: deployed.rate_per_hour });
    let uploads = try_join_all((0..spec.replicas()).map(|rank| inputs::upload(&lease, spec, rank)));
    tokio::select! {
        uploaded = uploads => drop(uploaded?),
        () = payment::keep_paid(context, index) => {}
    }
    job.update_rental(index, |rental| rental.is_ready = true)
}

/// Ends a rental in any state, and notes what it has cost.
pub(crate) async fn close(client: &Client, job: &Job, index: usize) -> Result<()> {
    let (name, start) = (job.rental_name(index), Instant::now());
    let is_own = |record: &DeploymentRecord| record.name.as_ref() == Some(&name);
    // The client saves a record before it sends an order, and removes it only when nothing is left of that.
    let record = client.store().deployments().await?.into_iter().find(is_own);
    let mut order = record.as_ref().and_then(|record| record.order).or(job.rental(index).order);
    let (provider, cost) = loop {
        let failure = match end(client, record.as_ref(), &mut order).await {
            Ok(Some(ended)) => break ended,
            Ok(None) => Error::new(ErrorKind::Timeout, "its order is not decided, or in no block yet"),
            // Another party was faster, or the RPC is behind.
            Err(error) if error.kind == ErrorKind::Refused => error,
            Err(error) => return Err(error),
        };
        if start.elapsed() > CLOSE_TIMEOUT {
            return Err(failure);
        }
        tokio::time::sleep(CLOSE_INTERVAL).await;
    };
    // After an error they may have what was not fetched.
    let has_error = job.state().results.values().any(|result| result.error.is_some());
    if let Some(lease) = order.filter(|_| job.spec().runs_once && job.rental(index).is_ready && !has_error) {
        client.lease(lease).delete_volumes().await;
    }
    job.update_rental(index, |rental| {
        (rental.order, rental.provider, rental.cost, rental.is_closed) = (order, provider, cost, true)
    })?;
    // It has the variables, which may be secrets.
    match record {
        Some(record) => client.store().remove_deployment(record.hash).await,
        None => Ok(()),
    }
}

/// Takes the next step towards the end; gives provider and cost once it is there.
async fn end(
    client: &Client,
    record: Option<&DeploymentRecord>,
    order: &mut Option<u64>,
) -> Result<Option<(u32, U256)>> {
    // Before its workload has run, a re-org may have given the number to another order.
    let mut is_own = true;
    if let Some(record) = record.filter(|record| !record.done) {
        match client.state_of(record).await? {
            Some(Unfinished::Unmined) => return Ok(None),
            Some(Unfinished::Open { order: open, close_block }) => {
                *order = Some(open);
                if client.chain().block_number().await? < close_block {
                    client.order(open).cancel().await?;
                } else {
                    client.order(open).resolve().await?;
                }
                return Ok(None);
            }
            Some(Unfinished::Leased { lease, .. }) => *order = Some(lease),
            None => is_own = false,
        }
    }
    let Some(lease) = *order else { return Ok(Some((0, U256::ZERO))) };
    if let (provider, cost, true) = payment::bill(client, lease).await? {
        return Ok(Some((provider, cost)));
    }
    if is_own {
        client.lease(lease).close().await?;
    }
    let (provider, cost, is_closed) = payment::bill(client, lease).await?;
    Ok(is_closed.then_some((provider, cost)))
}
