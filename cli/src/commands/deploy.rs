//! `iono deploy`: reads a manifest, rents a lease for it, and waits until the workload is ready.
//!
//! The client saves a record of each deployment until it is finished, so that `--resume` can continue it. After Ctrl-C,
//! these records tell which orders and leases are left behind. A "whole price" is a cost in dollars, with fees and gas.

use std::time::Duration;

use iono_client::keeper::{LeaseKeeper, Workload};
use iono_client::order::{Deployed, ProviderFilter};
use iono_client::spending_keys::RenewalStatus;
use iono_client::whole_price::WholePrice;
use iono_client::{Client, Error, ErrorKind, Manifest, OrderOptions, Result, time};
use serde::Serialize;

use super::interrupt::{INTERRUPTED_STATUS, wait_for_signal};
use super::priced::{Priced, describe_cost};
use super::{lease_name, status};
use crate::args::lease::Deploy;
use crate::context::Context;
use crate::output::{Report, format_pairs};

/// Time limit for reading the state of an order after an interrupt.
const CHAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// What an interrupted command leaves behind.
#[derive(Serialize)]
struct Interrupted {
    interrupted: bool,
    /// The order of each unfinished deployment; `None` if its number is not known.
    orders: Vec<Option<u64>>,
    /// What is left of the deployments, in sentences.
    left: Vec<String>,
}

/// A lease whose workload is ready.
#[derive(Serialize)]
struct Running {
    #[serde(flatten)]
    deployed: Priced<Deployed>,
    #[serde(skip_serializing_if = "Option::is_none")]
    renewal: Option<RenewalStatus>,
}

impl Running {
    /// Adds the renewal and the whole price to a deployed lease. The lease is paid, so a failure to read its renewal
    /// must not make the user deploy again.
    async fn read(client: &Client, deployed: Deployed) -> Self {
        let renewal = client.lease(deployed.lease).renewal().await.ok().flatten();
        Self { renewal, ..Self::without_renewal(client, deployed).await }
    }

    async fn without_renewal(client: &Client, deployed: Deployed) -> Self {
        let whole_price = whole_price(client, &deployed).await;
        Self { deployed: Priced { result: deployed, whole_price }, renewal: None }
    }
}

pub(crate) async fn run(context: &Context, args: &Deploy) -> Result<Report> {
    let client = context.client().await?;
    unless_interrupted(context, client, Box::pin(deploy(context, client, args))).await
}

/// Awaits `work`. If SIGINT or SIGTERM comes first, drops it and reports the orders and leases that it leaves behind.
pub(super) async fn unless_interrupted(
    context: &Context,
    client: &Client,
    work: impl Future<Output = Result<Report>>,
) -> Result<Report> {
    tokio::select! {
        done = work => done,
        () = wait_for_signal() => report_interrupted(context, client).await,
    }
}

async fn deploy(context: &Context, client: &Client, args: &Deploy) -> Result<Report> {
    // With `--from`, the client has to fill the new lease's volumes from a snapshot before the workload starts.
    #[cfg(feature = "storage")]
    let client = &super::snapshot::origin::restoring(context, client, args).await?;
    if args.resume {
        return resume(client, args).await;
    }
    let manifest = read_manifest(context, args).await?;
    let options = order_options(args, &manifest);
    // With `preferring_ready_images`, a provider that has the images already may get the order directly.
    let workload = Workload::new(manifest, options).preferring_ready_images();

    let client = if args.attested { &client.attested_only() } else { client };
    let client = match args.renewal.plan() {
        Some(plan) => client.renewing(plan),
        None => client.clone(),
    };
    // The order of an interrupted command can still be placed later, through a paymaster. With
    // `refusing_repeated_orders` this command then fails once, so that the user does not rent twice.
    let deployed = LeaseKeeper::new(&client.refusing_repeated_orders()).rent(workload).await?;
    let running = if args.renewal.renew {
        Running::read(&client, deployed).await
    } else {
        Running::without_renewal(&client, deployed).await
    };
    Ok(Report::new(&running, describe(&running)))
}

/// `--resume`: finishes all deployments that were interrupted.
async fn resume(client: &Client, args: &Deploy) -> Result<Report> {
    let timeout = args.timeout.unwrap_or(OrderOptions::default().timeout);
    let mut leases = Vec::new();
    for deployed in client.resume(timeout).await? {
        leases.push(Running::read(client, deployed).await);
    }
    let paragraphs: Vec<String> = leases.iter().map(describe).collect();
    Ok(Report::new(&leases, paragraphs.join("\n\n")))
}

/// Reads the manifest, and applies the options that change it.
async fn read_manifest(context: &Context, args: &Deploy) -> Result<Manifest> {
    let Some(path) = &args.file else { return Err(Error::new(ErrorKind::Usage, "which manifest?")) };
    let manifest = Manifest::from_file(path)?.strict(args.strict);
    let mut manifest = if args.light_nodes { manifest.on_light_nodes() } else { manifest };
    if let Some(name) = &args.name {
        iono_client::lease::check_name(name)?;
        manifest = manifest.named(name);
    }
    #[cfg(feature = "storage")]
    let manifest = super::snapshot::origin::apply(context, &args.origin, manifest).await?;
    if let Some(name) = manifest.parse()?.name {
        lease_name::warn_if_running(context, &name).await?;
    }
    Ok(manifest)
}

/// The terms of the order: its price, the escrow account that pays, and who may bid.
fn order_options(args: &Deploy, manifest: &Manifest) -> OrderOptions {
    let providers = match (args.allow.as_slice(), args.deny.as_slice()) {
        ([], []) => ProviderFilter::Anyone,
        ([], denied) => ProviderFilter::Denied(denied.to_vec()),
        (allowed, _) => ProviderFilter::Allowed(allowed.to_vec()),
    };
    OrderOptions {
        price: args.price.clone().into(),
        wallet: args.wallet,
        providers,
        region: args.region,
        verified: args.verified,
        timeout: args.timeout.unwrap_or_else(|| OrderOptions::default().timeout + manifest.ready_within()),
        ..OrderOptions::default()
    }
}

/// What the paid time costs, with the gas that the order has taken.
pub(super) async fn whole_price(client: &Client, deployed: &Deployed) -> Option<WholePrice> {
    client.paid_price_of_lease(deployed.lease, deployed.cost_at_end.units, &deployed.transactions).await
}

/// The lines that name a new lease, its provider and its price.
pub(super) fn terms(deployed: &Deployed, whole_price: Option<&WholePrice>) -> Vec<(&'static str, String)> {
    vec![
        ("lease", deployed.lease.to_string()),
        ("provider", format!("{} ({}, {})", deployed.provider, deployed.endpoint, deployed.region)),
        ("price", deployed.rate_per_hour.to_string()),
        ("paid for", time::format_span(deployed.duration_seconds.into())),
        ("cost", format!("{} for that time", describe_cost(whole_price, &deployed.cost_at_end))),
    ]
}

fn describe(Running { deployed, renewal }: &Running) -> String {
    let Priced { result: deployed, whole_price } = deployed;
    let mut pairs = terms(deployed, whole_price.as_ref());
    pairs.extend(renewal.as_ref().map(|renewal| ("renews", status::renewal::describe(renewal))));
    pairs.extend(deployed.urls.iter().map(|url| ("url", url.clone())));
    pairs.extend(deployed.ports.iter().map(|port| ("port", port.to_string())));
    pairs.extend(deployed.ips.iter().map(|ip| ("address", ip.clone())));
    format_pairs(&pairs)
}

/// The report of an interrupted command about the deployments that this process started.
async fn report_interrupted(context: &Context, client: &Client) -> Result<Report> {
    let mut unfinished = client.unfinished().await?;
    unfinished.retain(|record| record.process == Some(std::process::id()));
    let mut messages = Vec::new();
    for record in &unfinished {
        if let Ok(Ok(state)) = tokio::time::timeout(CHAIN_TIMEOUT, client.state_of(record)).await {
            // A deployment without a state has left nothing on the chain.
            messages.extend(state.map(|state| state.to_string()));
            continue;
        }
        // The chain has not answered, so only the saved record is known.
        messages.push(match record.order {
            Some(order) => format!("order {order} is there: `iono deploy --resume` goes on with it"),
            None => "an order may have been sent: `iono deploy --resume` goes on with it".to_owned(),
        });
    }
    if messages.is_empty() {
        messages.push("nothing was ordered and nothing is paid".to_owned());
    }
    for text in &messages {
        context.output.warn(&format!("interrupted: {text}"));
    }
    let orders: Vec<Option<u64>> = unfinished.iter().map(|record| record.order).collect();
    Ok(Report {
        status: INTERRUPTED_STATUS,
        ..Report::new(&Interrupted { interrupted: true, orders, left: messages }, "")
    })
}
