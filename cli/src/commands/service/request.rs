//! Turns the arguments of `iono service up` into a request.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use iono_client::{ErrorContext as _, ErrorKind, Manifest, Result};
use iono_controller::setup::{
    GasChoice, ListenerOptions, MoneyOptions, ProviderOptions, ReplicaOptions, Request, SnapshotOptions,
    Source, TargetOptions, TemplateOptions, WorkloadOptions,
};
use iono_controller::{CertificateFiles, Network};
use iono_primitives::GpuModel;

use crate::args::service::up::{Gateway, Money, Replicas, Up, Workload};
use crate::commands::jobs::run::variables;
use crate::context::Context;

/// The template that runs any image.
const WEB_TEMPLATE: &str = "web";

pub(super) async fn from_arguments(context: &Context, args: &Up) -> Result<Request> {
    let network = Network { rpc: context.rpc().to_vec(), book: context.client().await?.chain().book.clone() };
    Ok(Request {
        name: args.name.clone(),
        network,
        workload: workload(args)?,
        replicas: replicas(&args.replicas),
        money: money(&args.money, context.credential().is_some()),
        listener: listener(&args.gateway, !args.no_start)?,
        snapshots: SnapshotOptions {
            interval: args.snapshots.snapshot_every.map(seconds),
            keep: args.snapshots.snapshot_keep,
            method: args.snapshots.consistency.method(),
        },
    })
}

fn workload(args: &Up) -> Result<Option<WorkloadOptions>> {
    let Up { workload, providers, .. } = args;
    let source = match &args.file {
        Some(path) => Source::Manifest(Box::new(Manifest::from_file(path)?)),
        None if workload.template.is_none() && workload.image.is_none() => return Ok(None),
        None => Source::Template(Box::new(template(workload)?)),
    };
    let target = TargetOptions {
        service: workload.service.clone(),
        port: workload.port,
        health_path: args.replicas.health_path.clone(),
    };
    let providers = ProviderOptions {
        allowed: providers.allow.clone(),
        denied: providers.deny.clone(),
        region: providers.region,
        verified: providers.verified,
    };
    Ok(Some(WorkloadOptions { source, target, providers }))
}

fn template(args: &Workload) -> Result<TemplateOptions> {
    let name = args.template.clone().unwrap_or_else(|| WEB_TEMPLATE.to_owned());
    let mut values: BTreeMap<String, String> = args.set.iter().cloned().collect();
    if let Some(port) = args.port.filter(|_| name == WEB_TEMPLATE) {
        values.entry("port".to_owned()).or_insert_with(|| port.to_string());
    }
    let model_name =
        |model: GpuModel| if model == GpuModel::ANY { "any".to_owned() } else { model.as_str().to_owned() };
    Ok(TemplateOptions {
        name,
        values,
        image: args.image.clone(),
        env: variables(&args.env_file, &args.env)?,
        cpus: args.cpus.clone(),
        memory: args.memory.clone(),
        disk: args.disk.clone(),
        gpu_model: args.gpu.map(model_name),
        gpus: args.gpus,
    })
}

fn replicas(args: &Replicas) -> ReplicaOptions {
    ReplicaOptions {
        range: args.replicas,
        requests_per_replica: args.target,
        lease: args.duration.map(seconds),
        grace: args.grace.map(seconds),
        start: args.start_timeout.map(seconds),
        abandon: args.abandon.map(seconds),
        drain: args.drain.map(seconds),
        scale_up: args.scale_up_after.map(seconds),
        scale_down: args.idle.map(seconds),
    }
}

/// `is_mere_signer` says that the command runs with a spending key from the environment, and not with the owner's key.
fn money(args: &Money, is_mere_signer: bool) -> MoneyOptions {
    MoneyOptions {
        wallet: args.wallet,
        is_mere_signer,
        token: args.token.clone(),
        daily_limit: args.daily_limit.clone(),
        inherits_daily_limit: false,
        deposit: args.deposit.clone(),
        gas: gas(args),
        max_rate: args.max_rate.clone(),
    }
}

fn gas(args: &Money) -> GasChoice {
    match (&args.gas, &args.gas_tokens) {
        (Some(ether), _) => GasChoice::Ether(ether.clone()),
        (None, Some(tokens)) => GasChoice::Tokens(tokens.clone()),
        (None, None) => GasChoice::Usual,
    }
}

/// The settings of the gateway. `starts_here` is false with `--no-start`, where somebody else starts the controller.
fn listener(args: &Gateway, starts_here: bool) -> Result<ListenerOptions> {
    // The controller has another working directory.
    let absolute =
        |path: &Path| std::path::absolute(path).or_fail(ErrorKind::Usage, "cannot find the certificate");
    let certificate = match (&args.certificate, &args.certificate_key) {
        (Some(chain), Some(key)) => Some(CertificateFiles { chain: absolute(chain)?, key: absolute(key)? }),
        _ => None,
    };
    Ok(ListenerOptions {
        starts_here,
        listen: args.listen,
        needs_api_key: args.api_key,
        domain: args.domain.clone(),
        https: args.https,
        certificate,
        acme_directory: args.acme_directory.clone(),
        acme_contact: args.acme_contact.clone(),
        max_wait: args.max_wait.map(seconds),
        max_waiting: args.max_waiting,
        metrics: args.metrics,
    })
}

fn seconds(count: u32) -> Duration {
    Duration::from_secs(count.into())
}
