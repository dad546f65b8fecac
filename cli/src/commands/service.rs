//! `iono service`: parses and prints. The crate `iono-service-commands` does the work, and gets the user's key, folders
//! and terminal through the trait `Tenant`.

mod changes;
pub(super) mod logs;
mod relocate;
mod request;
mod show;
mod up;
mod waiting;

use std::path::PathBuf;

use async_trait::async_trait;
use iono_client::{Client, Error, ErrorKind, Lease, PrivateKeySigner, Result};
use iono_controller::{Folder, RunOptions, State, Status};
use iono_service_commands::{Ending, Tenant};
use iono_storage::Access;
use serde::Serialize;

use crate::args::service::{Named, Run, Service};
use crate::commands::byte_count;
use crate::commands::interrupt::{INTERRUPTED_STATUS, wait_for_signal};
use crate::context::Context;
use crate::output::Report;

#[derive(Serialize)]
struct ServiceList {
    services: Vec<Status>,
}

pub(super) async fn run(context: &Context, args: Service) -> Result<Report> {
    match args {
        Service::Up(args) => up::run(context, &args).await,
        Service::Ls { all, wallet } => list(context, all, wallet).await,
        Service::Status(args) => status(context, &args).await,
        Service::Ack(args) => changes::acknowledge(context, &args).await,
        Service::Logs(args) => logs::run(context, &args).await,
        Service::Scale(args) => changes::scale(context, &args).await,
        Service::Down { service, no_snapshot } => down(context, &service, no_snapshot).await,
        Service::Move(args) => relocate::run(context, args).await,
        Service::Run(args) => run_controller(context, args).await,
        Service::ApiKey(args) => changes::api_key(context, args).await,
    }
}

#[async_trait]
impl Tenant for Context {
    async fn client(&self) -> Result<&Client> {
        Context::client(self).await
    }

    async fn signer(&self) -> Result<PrivateKeySigner> {
        Context::signer(self).await
    }

    async fn vault_access(&self, name: String) -> Result<Access> {
        Context::vault_access(self, name).await
    }

    fn services_folder(&self) -> PathBuf {
        self.home.services()
    }

    fn note(&self, text: &str) {
        self.output.note(text);
    }

    fn warn(&self, text: &str) {
        self.output.warn(text);
    }
}

fn named(args: &Named) -> iono_service_commands::Named<'_> {
    iono_service_commands::Named { name: &args.name, wallet: args.wallet }
}

/// Refuses `--dry-run`. These commands change a service's files or run its controller, and the controller sends the
/// transactions later. So there is no list of transactions to show.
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

pub(super) async fn status(context: &Context, args: &Named) -> Result<Report> {
    let status = iono_service_commands::status(context, named(args)).await?;
    status.warnings.iter().for_each(|warning| context.output.warn(warning));
    Ok(Report::new(&status, show::status(&status, Vec::new())))
}

/// The replica in which a command runs when it is given only the service's name.
pub(super) async fn main_replica(context: &Context, args: &Named) -> Result<Lease> {
    let status = iono_service_commands::status(context, named(args)).await?;
    let name = &status.name;
    let lease = status.main_replica().ok_or_else(|| {
        Error::new(ErrorKind::Workload, format!("the service {name} has no running replica"))
            .hint(format!("`iono service status {name}` says why"))
    })?;
    if status.replicas.len() > 1 {
        context.output.note(&format!("this is lease {lease}, one of the replicas of {name}"));
    }
    Ok(context.client().await?.lease(lease))
}

async fn down(context: &Context, args: &Named, skips_snapshot: bool) -> Result<Report> {
    let service = named(args).find(context).await?;
    let progress = context.output.progress();
    progress.wait(&format!("ending {}", service.name));
    // This decrypts the key. A missing or wrong passphrase fails here, before anything is ended.
    context.signer().await?;
    let on_stored = byte_count::progress(&context.output, "stored");
    let ending = Ending { skips_snapshot, on_stored: &on_stored };
    let ended = tokio::select! {
        ended = Box::pin(iono_service_commands::down(context, &service, ending)) => ended?,
        () = wait_for_signal() => {
            context.output.warn(&format!("interrupted: leases may still be billed; repeat `iono service down {}`", args.name));
            return Ok(Report::streamed(INTERRUPTED_STATUS));
        }
    };
    ended.warnings.iter().for_each(|warning| context.output.warn(warning));
    Ok(Report::new(&ended, show::ended(&ended)))
}

async fn run_controller(context: &Context, args: Run) -> Result<Report> {
    refuse_dry_run(context)?;
    let folder = match args.folder {
        Some(path) => Folder::new(path),
        None => context.folder_of(&args.name.unwrap_or_default())?,
    };
    if args.in_lease {
        iono_hosted::wait_for_delivery(&folder).await?;
    }
    let options = RunOptions {
        secret_file: args.secret_file,
        cache: args.cache,
        listen: args.listen,
        metrics: args.metrics,
        serve_only: args.serve_only,
        behind_proxy: args.in_lease,
    };
    Box::pin(iono_controller::run(folder, options)).await?;
    Ok(Report::streamed(0))
}
