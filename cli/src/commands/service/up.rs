//! `iono service up`.

use iono_client::Result;
use iono_controller::setup::Start;
use iono_hosted::HostOptions;
use iono_service_commands::{Started, Tenant as _, UpOptions};
use iono_storage::InitOptions;

use super::{request, show, waiting};
use crate::args::service::up::Up;
use crate::commands::interrupt::{INTERRUPTED_STATUS, wait_for_signal};
use crate::context::Context;
use crate::output::Report;

pub(super) async fn run(context: &Context, args: &Up) -> Result<Report> {
    // A wrong name is reported without a chain.
    context.folder_of(&args.name)?;
    // The controller would refuse this only after the money has moved.
    iono_controller::span_export::check_endpoint()?;
    let request = request::from_arguments(context, args).await?;
    // This decrypts the key. A missing or wrong passphrase fails here, before anything is paid.
    context.signer().await?;
    let options = options(args);
    let installed = tokio::select! {
        installed = Box::pin(iono_service_commands::up(context, request, &options)) => installed?,
        () = wait_for_signal() => {
            context.output.warn(&interrupted(&args.name));
            return Ok(Report::streamed(INTERRUPTED_STATUS));
        }
    };
    let mut exit_status = 0;
    if !args.no_start {
        exit_status =
            waiting::until_settled(context, installed.control(), &installed.description, &args.waiting).await;
    }
    let started = installed.started().await?;
    Ok(Report { status: exit_status, ..report(context, &started) })
}

fn options(args: &Up) -> UpOptions<'static> {
    let host = &args.host;
    UpOptions {
        start: if args.no_start { Start::ByOwner } else { Start::InBackground },
        is_hosted: host.hosted,
        host: HostOptions {
            image: host.host_image.clone(),
            rpc: host.host_rpc.clone(),
            bundlers: host.host_bundler.clone(),
            period_seconds: host.host_period,
            max_rate: host.host_max_rate.clone(),
        },
        vault: InitOptions {
            indexer: args.snapshots.vault_indexer.clone(),
            deposit: args.snapshots.vault_deposit.clone(),
            token: args.money.token.clone(),
            ..InitOptions::default()
        },
        // The user's own command line is approval enough of what the service can spend.
        approve: &|_| Ok(()),
    }
}

fn interrupted(name: &str) -> String {
    format!(
        "interrupted: the changes may not have reached the controller, so repeat the command. A running service goes \
         on. A new one may be funded and billed, and `iono service down {name}` ends it"
    )
}

fn report(context: &Context, started: &Started) -> Report {
    let status = &started.status;
    status.warnings.iter().for_each(|warning| context.output.warn(warning));
    let mut pairs = Vec::new();
    if let Some(key) = &started.api_key {
        pairs.push(("api key", format!("{key} (shown only now)")));
    }
    pairs.push(("end", format!("iono service down {}", status.name)));
    Report::new(started, show::status(status, pairs))
}
