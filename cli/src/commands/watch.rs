//! `iono watch`: looks at all that the key rents, once or again and again, and reports what needs attention. This file
//! turns the options into the settings and destinations of a `Watcher`, from the crate `iono-watch`.

use std::time::Duration;

use iono_client::chain::load_book;
use iono_client::{Error, ErrorKind, Result};
use iono_watch::{
    Account, Destinations, Message, Outcome, Settings, ShellCommand, Timing, WEBHOOK_VARIABLE, Watcher,
    Webhook, WebhookFormat, state_file_in,
};

use crate::args::watch::{Format, Watch};
use crate::context::Context;
use crate::output::{Output, Report, sanitize, write_line};

pub(super) async fn run(context: &Context, args: &Watch) -> Result<Report> {
    let output = &context.output;
    let destinations = destinations(output, args)?;
    if args.test {
        let failures = destinations.send_test(context.address().await?).await;
        failures.iter().for_each(|failure| output.report_failure(failure));
        return Ok(Report::streamed(if failures.is_empty() { 0 } else { ErrorKind::Failed as u8 }));
    }
    let settings = settings(context, args, &destinations).await?;
    let account = Account {
        signer: context.signer().await?,
        services_folder: context.home.services(),
        jobs: context.home.jobs(),
        vaults_folder: context.home.root().join("storage"),
    };
    let address = account.signer.address();
    let mut watcher = Watcher::open(account, settings, destinations)?;
    // The client's progress would be shown again at every look.
    let connect = async || context.client_with(drop).await;
    if args.once {
        let progress = output.progress();
        progress.wait("looking at leases, jobs, spending keys, services, vaults and functions");
        let outcome = watcher.run_once(&connect).await?;
        drop(progress);
        return report_once(output, outcome);
    }
    output.note(&format!("watching {address}; Ctrl-C ends it"));
    watcher.run(&connect, args.metrics, |outcome| show_troubles(output, outcome)).await?;
    Ok(Report::streamed(0))
}

fn destinations(output: &Output, args: &Watch) -> Result<Destinations> {
    let time_limit = Duration::from_secs(args.exec_timeout.into());
    let command = args.exec.clone().map(|line| ShellCommand { line, time_limit });
    let output = output.clone();
    let print = Box::new(move |message: &Message| {
        output.end_progress();
        if output.json {
            output.json_line(message)
        } else {
            write_line(sanitize(&message.to_string()).as_bytes())
        }
    });
    Ok(Destinations { print, command, webhook: webhook(args)? })
}

fn webhook(args: &Watch) -> Result<Option<Webhook>> {
    let url = match &args.webhook_file {
        // A webhook's URL is a secret. If it were tried as a path, the error about the missing file would print it.
        Some(path) if path.to_string_lossy().contains("://") => {
            return Err(Error::new(ErrorKind::Usage, "--webhook-file takes a file, and not the URL itself")
                .hint("other users can read a command's arguments, so write the URL into a file"));
        }
        Some(path) => Some(iono_private_files::read_text(path, ErrorKind::Setup)?),
        None => std::env::var_os(WEBHOOK_VARIABLE).map(|url| url.to_string_lossy().into_owned()),
    };
    if url.is_none() && args.webhook_format.is_some() {
        return Err(Error::new(ErrorKind::Usage, "--webhook-format needs a webhook")
            .hint(format!("name a file with its URL with --webhook-file, or set {WEBHOOK_VARIABLE}")));
    }
    let format = args.webhook_format.map(|format| match format {
        Format::Json => WebhookFormat::Json,
        Format::Slack => WebhookFormat::Slack,
        Format::Discord => WebhookFormat::Discord,
    });
    url.map(|url| Webhook::new(&url, format)).transpose()
}

async fn settings(context: &Context, args: &Watch, destinations: &Destinations) -> Result<Settings> {
    // The watcher reports a chain that does not answer as a finding. A missing configuration is an error at once.
    let Some(book) = context.address_book().filter(|_| !context.rpc().is_empty()) else {
        return Err(Error::new(ErrorKind::Setup, "no network is configured")
            .hint("`iono init --rpc URL --address-book FILE` joins one"));
    };
    let market = load_book(book)?;
    let folder = context.home.root().join("watch");
    let usual_file = state_file_in(&folder, &market, context.address().await?, destinations);
    let state_file = args.state.clone().unwrap_or(usual_file);
    let whole_seconds = |time: Duration| Duration::from_secs(time.as_secs());
    let timing = Timing {
        grace_period: whole_seconds(args.patience),
        reminder: Some(whole_seconds(args.remind)).filter(|pause| !pause.is_zero()),
    };
    let interval = args.interval.map(|seconds| Duration::from_secs(seconds.into()));
    Ok(Settings { timing, interval, ignored: args.ignore.clone(), state_file })
}

fn report_once(output: &Output, outcome: Option<Outcome>) -> Result<Report> {
    let outcome = outcome.ok_or_else(|| Error::new(ErrorKind::Failed, "the look was interrupted"))?;
    show_troubles(output, &outcome);
    let open = outcome.open_findings();
    if !open.is_empty() {
        output.note(&format!("not resolved: {}", open.join(", ")));
    }
    let waiting = outcome.waiting_findings();
    if !waiting.is_empty() {
        output.note(&format!("found, and reported if it lasts for --patience: {}", waiting.join(", ")));
    }
    if outcome.failure().is_none() {
        output.note("nothing needs attention");
    }
    Ok(Report::streamed(outcome.failure().map_or(0, |class| class as u8)))
}

fn show_troubles(output: &Output, outcome: &Outcome) {
    for trouble in outcome.troubles() {
        output.warn(&trouble);
    }
}
