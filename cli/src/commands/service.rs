//! `iono service`.

mod changes;
mod hosted;
mod logs;
mod request;
mod show;
mod started;
mod up;
mod vault;
mod waiting;

use iono_client::{Error, ErrorKind, Result};
use iono_controller::{Control, Folder, RunOptions, ServiceKey, State, Status};
use serde::Serialize;

use crate::args::service::{Named, Run, Service};
use crate::commands::interrupt::{INTERRUPTED_STATUS, wait_for_signal};
use crate::context::Context;
use crate::output::Report;

#[derive(Serialize)]
struct ServiceList {
    services: Vec<Status>,
}

pub(super) async fn run(context: &Context, args: Service) -> Result<Report> {
    match args {
        Service::Up(args) => Box::pin(up::run(context, &args)).await,
        Service::Ls { all, wallet } => list(context, all, wallet).await,
        Service::Status(args) => status(context, &args).await,
        Service::Logs(args) => logs::run(context, &args).await,
        Service::Scale(args) => changes::scale(context, &args).await,
        Service::Down { service, no_snapshot } => Box::pin(down(context, &service, no_snapshot)).await,
        Service::Run(args) => Box::pin(run_controller(context, args)).await,
        Service::ApiKey(args) => changes::api_key(context, args).await,
    }
}

fn folder_of(context: &Context, name: &str) -> Result<Folder> {
    Folder::of_service(&context.home.services(), name)
}

async fn find(context: &Context, args: &Named) -> Result<ServiceKey> {
    ServiceKey::require(context.client().await?, &args.name, args.wallet).await
}

/// What the service's controller on this machine reports, if one runs.
async fn local_status(folder: &Folder, args: &Named) -> Result<Option<Status>> {
    Ok(folder.status().await?.filter(|status| args.wallet.is_none_or(|wallet| wallet == status.wallet)))
}

/// The way to a service's controller. One that runs on this machine is reached without the chain.
async fn control_of(context: &Context, args: &Named) -> Result<Box<dyn Control>> {
    let folder = folder_of(context, &args.name)?;
    let local = local_status(&folder, args).await?;
    if local.as_ref().is_some_and(|status| !status.state.may_be_replaced()) {
        return Ok(Box::new(folder));
    }
    let service = find(context, args).await?;
    if let Some(host) = hosted::find(context, &service).await? {
        return Ok(Box::new(iono_hosted::OwnedHost::new(host, &context.signer().await?, &folder)?));
    }
    let name = &service.name;
    if let Some(status) = local {
        let why =
            format!("the controller on this machine does not run {name} any more: it is {}", status.state);
        return Err(Error::new(ErrorKind::Refused, why).hint(format!(
            "use the machine of the one that does, or take the service back with `iono service up {name}`"
        )));
    }
    if folder.read_description()?.is_some_and(|description| description.wallet == service.wallet) {
        return Ok(Box::new(folder));
    }
    Err(Error::new(ErrorKind::NotFound, format!("this machine has no description of {name}"))
        .hint("use the machine of its controller, or take the service over with the whole `iono service up`"))
}

/// The commands that only change files have no transaction to show instead.
fn refuse_dry_run(context: &Context) -> Result<()> {
    if context.global.dry_run {
        return Err(Error::new(
            ErrorKind::Usage,
            "this command has no --dry-run: the controller sends the transactions",
        ));
    }
    Ok(())
}

async fn list(context: &Context, with_ended: bool, wallet: Option<u64>) -> Result<Report> {
    let mut services = iono_hosted::list(context.client().await?, &context.home.services(), wallet).await?;
    services.retain(|status| with_ended || status.state != State::ENDED || !status.warnings.is_empty());
    if services.is_empty() {
        context.output.note("no services; `iono service up` starts one");
    }
    let text = show::list(&services);
    Ok(Report::new(&ServiceList { services }, text))
}

async fn status(context: &Context, args: &Named) -> Result<Report> {
    let status = match local_status(&folder_of(context, &args.name)?, args).await? {
        Some(local) if local.state.may_be_replaced() => {
            match hosted::find(context, &find(context, args).await?).await? {
                Some(host) => Box::pin(host.report()).await?,
                None => local,
            }
        }
        Some(local) => local,
        None => status_from_elsewhere(context, &find(context, args).await?).await?,
    };
    status.warnings.iter().for_each(|warning| context.output.warn(warning));
    Ok(Report::new(&status, show::status(&status, Vec::new())))
}

/// The status of a service that has no controller on this machine.
async fn status_from_elsewhere(context: &Context, service: &ServiceKey) -> Result<Status> {
    match hosted::find(context, service).await? {
        Some(host) => Box::pin(host.report()).await,
        None => service.status_on_chain().await,
    }
}

async fn down(context: &Context, args: &Named, skips_snapshot: bool) -> Result<Report> {
    let service = find(context, args).await?;
    let folder = folder_of(context, &args.name)?;
    let _lock = folder.lock_for_change().await?;
    let progress = context.output.progress();
    progress.wait(&format!("ending {}", service.name));
    let account = context.signer().await?;
    let mut saved = None;
    let save_data = async {
        if !skips_snapshot && !context.global.dry_run {
            saved = vault::save(context, &service).await?;
        }
        Ok(())
    };
    let ended = tokio::select! {
        ended = Box::pin(service.end(account, &folder, save_data)) => ended?,
        () = wait_for_signal() => {
            context.output.warn(&format!("interrupted: leases may still be billed; repeat `iono service down {}`", args.name));
            return Ok(Report::streamed(INTERRUPTED_STATUS));
        }
    };
    if let Some(primary) = saved
        && let Err(failure) = primary.retire().await
    {
        context.output.warn(&format!("all data is saved, but the next start will report a loss: {failure}"));
    }
    ended.warnings.iter().for_each(|warning| context.output.warn(warning));
    Ok(Report::new(&ended, show::ended(&ended)))
}

async fn run_controller(context: &Context, args: Run) -> Result<Report> {
    refuse_dry_run(context)?;
    let folder = match args.folder {
        Some(path) => Folder::new(path),
        None => folder_of(context, &args.name.unwrap_or_default())?,
    };
    if args.in_lease {
        iono_hosted::wait_for_delivery(&folder).await?;
    }
    let options = RunOptions {
        secret_file: args.secret_file,
        listen: args.listen,
        metrics: args.metrics,
        serve_only: args.serve_only,
        behind_proxy: args.in_lease,
    };
    iono_controller::run(folder, options).await?;
    Ok(Report::streamed(0))
}
