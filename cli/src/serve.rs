//! `iono serve` and `iono mcp`: start a server of `Operations`, which are the requests that a program may make with the
//! user's key, within a spending limit. When the server ends, its temporary leases and those of its running jobs are
//! closed. `iono portal` uses the same functions.

use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use iono_client::{Error, ErrorKind, Result};
use iono_operations::{LocalAccess, Operations, Settings};
use iono_portal_api::rest::{RestServer, TokenPlace};
use serde::Serialize;
use tokio::signal::unix::{SignalKind, signal};

use crate::args::portal::{Limit, Mcp, Serve};
use crate::commands::wait_for_signal;
use crate::context::Context;
use crate::home::Home;
use crate::output::{Output, Report, write_line};

#[derive(Serialize)]
struct Location<'a> {
    url: &'a str,
    token_file: &'a Path,
}

#[derive(Serialize)]
struct AttachedLocation<'a> {
    url: &'a str,
    token: &'a str,
}

pub(crate) async fn rest(context: &Context, args: &Serve) -> Result<Report> {
    let folder = own_folder(context);
    let (access, token) = if args.attached {
        (LocalAccess::Everything, TokenPlace::random())
    } else {
        (access_to(context, args.folder.as_deref())?, TokenPlace::in_folder(&folder))
    };
    let operations = operations(context, &args.limit, access).await?;
    let server = RestServer::bind(Arc::clone(&operations), args.port, &token, &folder).await?;
    let url = &server.url();
    match &token {
        TokenPlace::Memory(token) => context.output.json_line(&AttachedLocation { url, token })?,
        TokenPlace::File(token_file) => {
            print_location(&context.output, url, &Location { url, token_file })?;
            context.output.note(&format!("requests need the bearer token in {}", token_file.display()));
        }
    }
    let serving = async {
        tokio::select! {
            () = server.serve() => Ok(()),
            () = until_stdin_is_closed(), if args.attached => Ok(()),
        }
    };
    serve_until_signal(context, &operations, serving).await
}

pub(crate) async fn mcp(context: &Context, args: &Mcp) -> Result<Report> {
    let operations = operations(context, &args.limit, access_to(context, args.folder.as_deref())?).await?;
    // Assistants keep this in their log. Most of them start a server without the variables of the user's shell.
    context.output.note(&format!("pays with {}", operations.payer().await?));
    let serving = async {
        tokio::select! {
            served = iono_mcp::serve(Arc::clone(&operations)) => served,
            () = until_terminal_is_closed() => Ok(()),
        }
    };
    serve_until_signal(context, &operations, serving).await
}

pub(crate) fn print_location(output: &Output, url: &str, document: &impl Serialize) -> Result<()> {
    if output.json { output.json_line(document) } else { write_line(url.as_bytes()) }
}

fn own_folder(context: &Context) -> PathBuf {
    context.home.root().join("serve")
}

/// The local files that requests may reach: those below `folder`, except the home with its keys. Without a folder they
/// reach none.
fn access_to(context: &Context, folder: Option<&Path>) -> Result<LocalAccess> {
    let Some(folder) = folder else { return Ok(LocalAccess::Nothing) };
    // On the devnet, `context.home` is a folder within the user's own home. The real keys are in the outer one, so that
    // is looked up again and excluded.
    LocalAccess::below(folder, Home::find(context.global.home.as_deref())?.root())
}

pub(crate) async fn operations(
    context: &Context,
    limit: &Limit,
    local_access: LocalAccess,
) -> Result<Arc<Operations>> {
    if context.global.dry_run {
        return Err(
            Error::new(ErrorKind::Usage, "a server has no --dry-run").hint("--limit 0 lets it rent nothing")
        );
    }
    // This decrypts the key, so one that cannot sign is reported now and not at the first request.
    let vaults = context.vault_access(String::new()).await?;
    let client = vaults.client.reporting_to(drop);
    context.output.end_progress();
    let settings = Settings {
        payment_token: limit.token.as_deref(),
        limit: &limit.limit,
        local_access,
        folder: own_folder(context),
        jobs: context.home.jobs(),
        services_folder: context.home.services(),
        vaults: iono_storage::Access { client: client.clone(), ..vaults },
        rpc: context.rpc().to_vec(),
        is_mere_signer: context.credential().is_some(),
    };
    Operations::new(client, settings).await
}

pub(crate) async fn serve_until_signal(
    context: &Context,
    operations: &Operations,
    serving: impl Future<Output = Result<()>>,
) -> Result<Report> {
    let served = tokio::select! {
        served = Box::pin(serving) => served,
        () = wait_for_signal() => Ok(()),
        () = until_terminal_is_closed(), if has_terminal() => Ok(()),
    };
    context.output.note("closing temporary leases and those of running jobs; other leases continue");
    let failures = operations.end().await;
    failures.iter().for_each(|failure| context.output.report_failure(failure));
    served?;
    Ok(Report::streamed(failures.first().map_or(0, |failure| failure.kind as u8)))
}

/// Whether the process has a terminal. A server under `nohup` has none, and has to outlive the terminal from which it
/// was started.
fn has_terminal() -> bool {
    std::io::stdin().is_terminal() || std::io::stdout().is_terminal() || std::io::stderr().is_terminal()
}

async fn until_terminal_is_closed() {
    match signal(SignalKind::hangup()) {
        Ok(mut hangup) => _ = hangup.recv().await,
        Err(_) => std::future::pending().await,
    }
}

/// Returns when stdin is closed. The system closes the pipe also when the program at its other end is killed.
async fn until_stdin_is_closed() {
    drop(tokio::io::copy(&mut tokio::io::stdin(), &mut tokio::io::sink()).await);
}
