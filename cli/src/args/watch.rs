//! Arguments of `iono watch`.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};

/// Report low funds, ends, crashes, outages and lost data of all that you rent
///
/// Each finding is reported once, with what to do, and again when it gets worse or is resolved. A
/// message that cannot be delivered is sent again. Nothing is sent to the chain.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  iono watch
  iono watch --webhook-file webhook.txt --test
  iono watch --webhook-file webhook.txt --once --quiet
  iono watch --exec 'mail -s Ionosphere you@example.org'

With --once the exit status is 0 if nothing needs attention, 1 if a message was not delivered, 4 if
the chain cannot be read, 6 for money, 8 for a provider or a vault's copies, and 12 for a workload.")]
pub(crate) struct Watch {
    /// Look once and exit, as for cron
    #[arg(long, conflicts_with_all = ["interval", "metrics"])]
    pub(crate) once: bool,
    /// Send a test message to each destination and exit
    #[arg(long)]
    pub(crate) test: bool,
    /// Shell command to run for each message, which it gets on stdin and in IONO_WATCH_TEXT
    #[arg(long, value_name = "COMMAND", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(crate) exec: Option<String>,
    /// How long the command of --exec may take
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = super::seconds)]
    pub(crate) exec_timeout: u32,
    /// File with the URL of a webhook; IONO_WEBHOOK_URL can have the URL instead
    #[arg(long, value_name = "FILE")]
    pub(crate) webhook_file: Option<PathBuf>,
    /// What the webhook gets [default: slack or discord for their URLs, else json]
    #[arg(long, value_name = "FORMAT")]
    pub(crate) webhook_format: Option<Format>,
    /// Pause between two looks [default: 1m to 10m, as short as a free RPC plan allows]
    #[arg(long, value_name = "TIME", value_parser = super::seconds)]
    pub(crate) interval: Option<u32>,
    /// How long a matter that often passes by itself has to last, such as a silent provider
    #[arg(long, value_name = "TIME", default_value = "5m", value_parser = humantime::parse_duration)]
    pub(crate) patience: Duration,
    /// Repeat a finding that still holds after this time; 0s for never
    #[arg(long, value_name = "TIME", default_value = "24h", value_parser = humantime::parse_duration)]
    pub(crate) remind: Duration,
    /// Never report this finding, such as lease:12:ending, or all of lease:12; may be repeated
    #[arg(long, value_name = "FINDING")]
    pub(crate) ignore: Vec<String>,
    /// File that remembers what was reported [default: in IONO_HOME/watch]
    #[arg(long, value_name = "FILE")]
    pub(crate) state: Option<PathBuf>,
    /// Serve /metrics, /healthz and /readyz here
    #[arg(long, value_name = "IP:PORT")]
    pub(crate) metrics: Option<SocketAddr>,
}

impl super::Program {
    /// Whether the command is a watcher that sets up its own log, as it does for metrics and for the export of spans.
    pub(crate) fn is_watcher_with_log(&self) -> bool {
        let Self::Command(super::Command::Watch(watch)) = self else { return false };
        !watch.test && iono_watch::sets_up_log(watch.metrics)
    }
}

/// The body of a request to a webhook.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum Format {
    Json,
    Slack,
    Discord,
}
