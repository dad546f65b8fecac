//! `iono deploy`: orders and waits for the workload. When interrupted, it reports what remains.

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
    orders: Vec<Option<u64>>,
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
    unless_interrupted(context, client, deploy(context, client, args)).await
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
        let mut all = Vec::new();
        for deployed in client.resume(args.timeout.unwrap_or(OrderOptions::default().timeout)).await? {
            all.push(Running::read(client, deployed).await);
        }
        return Ok(Report::new(&all, all.iter().map(describe).collect::<Vec<_>>().join("\n\n")));
    }

    // Read the manifest, and apply the options that change it.
    let Some(path) = &args.file else { return Err(Error::new(ErrorKind::Usage, "which manifest?")) };
    let manifest = Manifest::from_file(path)?.strict(args.strict);
    let mut manifest = if args.light_nodes { manifest.on_light_nodes() } else { manifest };
    if let Some(name) = &args.name {
        iono_client::lease::check_name(name)?;
        manifest = manifest.named(name);
    }
    #[cfg(feature = "storage")]
    let manifest = Box::pin(super::snapshot::origin::apply(context, &args.origin, manifest)).await?;
    if let Some(name) = manifest.parse()?.name {
        lease_name::warn_if_running(context, &name).await?;
    }

    // Decide the terms of the order.
    let providers = match (args.allow.as_slice(), args.deny.as_slice()) {
        ([], []) => ProviderFilter::Anyone,
        ([], denied) => ProviderFilter::Denied(denied.to_vec()),
        (allowed, _) => ProviderFilter::Allowed(allowed.to_vec()),
    };
    let options = OrderOptions {
        price: args.price.clone().into(),
        wallet: args.wallet,
        providers,
        region: args.region,
        verified: args.verified,
        timeout: args.timeout.unwrap_or_else(|| OrderOptions::default().timeout + manifest.ready_within()),
        ..OrderOptions::default()
    };
    let client = if args.attested { &client.attested_only() } else { client };
    let plan = args.renewal.plan();
    let client = plan.map_or_else(|| client.clone(), |plan| client.renewing(plan));

    // Rent. A provider that has the images already may get the order directly. If the order of an interrupted command
    // has been placed meanwhile through a paymaster, this one fails once, so that the user does not rent twice.
    let workload = Workload::new(manifest, options).preferring_ready_images();
    let deployed = LeaseKeeper::new(&client.refusing_repeated_orders()).rent(workload).await?;
    let running = if args.renewal.renew {
        Running::read(&client, deployed).await
    } else {
        Running::without_renewal(&client, deployed).await
    };
    Ok(Report::new(&running, describe(&running)))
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
    let mut own = client.unfinished().await?;
    own.retain(|record| record.process == Some(std::process::id()));
    let mut messages = Vec::new();
    for record in &own {
        let found = tokio::time::timeout(CHAIN_TIMEOUT, client.state_of(record)).await;
        messages.push(match (found, record.order) {
            (Ok(Ok(Some(state))), _) => state.to_string(),
            (Ok(Ok(None)), _) => continue,
            (_, Some(order)) => format!("order {order} is there: `iono deploy --resume` goes on with it"),
            (_, None) => "an order may have been sent: `iono deploy --resume` goes on with it".to_owned(),
        });
    }
    if messages.is_empty() {
        messages.push("nothing was ordered and nothing is paid".to_owned());
    }
    for text in &messages {
        context.output.warn(&format!("interrupted: {text}"));
    }
    let orders: Vec<Option<u64>> = own.iter().map(|record| record.order).collect();
    Ok(Report {
        status: INTERRUPTED_STATUS,
        ..Report::new(&Interrupted { interrupted: true, orders, left: messages }, "")
    })
}
