//! The command line of `provider`: results go to stdout, messages to stderr; `--json` makes the result
//! machine-readable.

mod abuse;

use std::path::PathBuf;

use alloy::primitives::Address;
use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;
use iono_primitives::resources::BadGpuModel;
use iono_primitives::{GpuModel, parse_address};
use iono_setup::{OwnerArgs, SetupArgs};

use iono_host::earnings::Day;
use iono_host::program::who_args::WhoArgs;
use iono_host::values::{Cores, Dollars, Mebibytes, Seconds};

pub use self::abuse::{CloseArgs, CutArgs, DenyArgs};

/// Rents a machine's spare capacity out on Ionosphere: bids, runs containers, is paid by the second.
#[derive(Debug, Parser)]
#[command(name = "provider", version = iono_version::VERSION, after_help = GETTING_STARTED)]
pub struct Cli {
    /// Settings that hold for every command.
    #[command(flatten)]
    pub common: Common,
    /// What to do.
    #[command(subcommand)]
    pub command: Command,
}

const GETTING_STARTED: &str = "Start here:
  provider setup    make the key and the configuration, register and stake
  provider check    see what is still missing
  provider run      bid and serve";

/// Settings that hold for every command.
#[derive(Debug, Args)]
pub struct Common {
    /// Configuration file.
    #[arg(
        long,
        short,
        global = true,
        env = "IONO_PROVIDER_CONFIG",
        default_value = "/etc/ionosphere/provider.toml"
    )]
    pub config: PathBuf,
    /// Overrides one setting; may be repeated.
    #[arg(long = "set", global = true, value_name = "SECTION.KEY=VALUE")]
    pub set: Vec<String>,
    /// Prints the result as JSON on stdout.
    #[arg(long, global = true)]
    pub json: bool,
}

/// What to do.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Makes the hot key and the configuration, says what to fund, registers and stakes; can be run again at any time.
    #[command(after_help = "Example:
  provider setup --rpc https://rpc.example.org --address-book addresses.json --domain apps.example.org \\
    --owner-key owner.json --owner-passphrase-file owner.passphrase

A new configuration also gets the values of --set. One that is there stays as it is, and the registry is brought up to it.")]
    Setup(Box<ProviderSetupArgs>),
    /// Writes a commented configuration file.
    #[command(after_help = "Example:\n  provider init --config ./provider.toml")]
    Init {
        /// Replaces a file that is there.
        #[arg(long)]
        force: bool,
    },
    /// Says what is missing before this machine can earn; exits 1 when something is.
    #[command(
        after_help = "Example:\n  provider check --json | jq '.[] | select(.ok | not)'\n  provider check --challenge 50"
    )]
    Check {
        /// Solves a puzzle instead, as in a challenge, with so many percent of what is free (10 when left out),
        /// and says what was proven.
        #[arg(
            long,
            value_name = "PERCENT",
            num_args = 0..=1,
            default_missing_value = "10",
            value_parser = clap::value_parser!(u8).range(1..=90)
        )]
        challenge: Option<u8>,
    },
    /// Shows the hardware that was found and what of it is offered.
    #[command(after_help = "Example:\n  provider hardware --json")]
    Hardware,
    /// Proposes this provider to the registry, with the capacity that it has beyond the reserve.
    #[command(
        after_help = "Example:\n  provider register --owner-key owner.json --owner-passphrase-file owner.pass"
    )]
    Register(OwnerArgs),
    /// Brings the registry's record up to the configuration: capacity, endpoint, region, tokens.
    #[command(after_help = "Example:\n  provider set-record --owner-key owner.json")]
    SetRecord(OwnerArgs),
    /// Makes a new hot key, registers and funds it, and retires the old one; leases go on. Can be run again at any time.
    #[command(
        after_help = "Example:\n  provider replace-hot-key 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --owner-key owner.json"
    )]
    ReplaceHotKey(Box<ReplaceHotKeyArgs>),
    /// Stakes SPON on this provider.
    #[command(after_help = "Example:\n  provider stake 5000 --owner-key owner.json")]
    Stake {
        /// The amount to stake, in whole SPON.
        amount: Dollars,
        /// Whose stake it is.
        #[command(flatten)]
        owner: OwnerArgs,
    },
    /// Lets the stake be slashed for false reveals of function nodes, which functions with a `min_stake` ask for.
    #[command(after_help = "Example:\n  provider pledge on --owner-key owner.json")]
    Pledge {
        /// Whether the stake is pledged.
        state: OnOff,
        /// Whose provider it is.
        #[command(flatten)]
        owner: OwnerArgs,
    },
    /// Bids, runs workloads, serves the lease API, settles; until SIGTERM, which leaves the workloads running.
    #[command(
        after_help = "Example:\n  provider run --set bidding.enabled=false\n\nSIGHUP reads prices and shares again."
    )]
    Run {
        /// Names the places at which tests may kill the daemon, and ends.
        #[arg(long, hide = true)]
        list_failpoints: bool,
    },
    /// Stops new leases or allows them again; present ones stay.
    #[command(
        after_help = "Example:\n  provider drain on\n  provider drain on --at 2027-03-01T22:00:00Z --for 10m\n\nLeases are neither extended nor renewed meanwhile."
    )]
    Drain {
        /// Whether to drain.
        state: OnOff,
        /// Tells tenants when maintenance begins: a time in UTC, or a duration from now such as 6h.
        #[arg(long, value_name = "TIME")]
        at: Option<String>,
        /// How long the maintenance is expected to take. For up to an hour, tenants are told to wait instead of
        /// leaving.
        #[arg(long = "for", value_name = "DURATION", requires = "at")]
        duration: Option<Seconds>,
    },
    /// What was earned after fees, and what is left of it after gas and penalties; in all, or by day.
    #[command(
        after_help = "Example:\n  provider earnings --json\n  provider earnings --since 2027-01-01 --until 2027-01-31 --csv"
    )]
    Earnings(EarningsArgs),
    /// Why orders were bid on or not, and why bids lost.
    #[command(after_help = "Example:\n  provider bids --limit 20\n  provider bids --order 42 --json")]
    Bids {
        /// Shows only this order.
        #[arg(long)]
        order: Option<u64>,
        /// Largest number of orders to show, the newest first.
        #[arg(long, default_value_t = 50)]
        limit: u32,
    },
    /// What an order would cost by the settings: by the table, and by the expression or the script; says what a script said.
    #[command(
        after_help = "Example:\n  provider price --cpu 2 --memory 4Gi --gpu h100=2 --duration 1d\n  provider price --set 'pricing.script=[\"/etc/ionosphere/price.py\"]' --json"
    )]
    Price(OrderArgs),
    /// The light nodes of this provider's gateway: who is here, what they have, how they did.
    #[command(after_help = "Example:\n  provider gateway --json | jq '.[] | select(.lost_since)'")]
    Gateway,
    /// The leases of this provider.
    #[command(after_help = "Example:\n  provider leases --all --json")]
    Leases {
        /// Shows closed leases too.
        #[arg(long)]
        all: bool,
    },
    /// Names the lease, the escrow account and its owner that a connection from this provider belongs to.
    #[command(after_help = "Example:\n  provider who --at '2027-01-05 03:20:11' --port 40312")]
    Who(WhoArgs),
    /// Cuts a lease's network at once and pauses its billing. After a day, the lease ends for abuse.
    #[command(
        after_help = "Example:\n  provider cut 42 --reason 'port scans were reported'\n  provider cut 42 --undo"
    )]
    Cut(CutArgs),
    /// Keeps a tenant out, with all its escrow accounts and spending keys; lists the denied ones if none is named.
    #[command(
        after_help = "Example:\n  provider deny --lease 42\n\nIts leases run until their present end, and later extensions are refunded."
    )]
    Deny(DenyArgs),
    /// Ends a lease early; the tenant gets the rest of its money back. Without --abuse, a part of the stake is slashed.
    #[command(
        after_help = "Example:\n  provider close 42\n  provider close 42 --abuse 'port scans were reported'\n\nTo leave without a penalty let leases end: `provider drain on`."
    )]
    Close(CloseArgs),
    /// Settles all leases and sends the ledgers to the payout address.
    #[command(after_help = "Example:\n  provider cash-out\n  provider cash-out --token SPON")]
    CashOut {
        /// Cashes out only this token: its symbol, number or address.
        #[arg(long)]
        token: Option<String>,
    },
    /// Makes a new TLS key and announces its pin; the old one stays good until the next rotation.
    #[command(after_help = "Example:\n  provider rotate-pin && systemctl restart provider")]
    RotatePin,
    /// Says with this machine's hot key that only this owner may register it; takes it from whoever did so first.
    #[command(after_help = "Example:\n  provider admit 0x70997970C51812dc3A010C7d01b50e0d17dc79C8")]
    Admit {
        /// Address of the owner key.
        #[arg(value_parser = parse_address)]
        owner: Address,
    },
    /// The running daemon's health in one view.
    #[command(after_help = "Example:\n  provider status --json")]
    Status,
    /// Removes what leases have left that ended while the daemon was not running; a timer calls it.
    #[command(after_help = "Example:\n  provider remove-ended --json")]
    RemoveEnded,
    /// Pauses and stops all leases and unmounts their volumes, for a backup or a move. They go on when the daemon starts.
    #[command(after_help = "Example:\n  systemctl stop provider\n  provider detach")]
    Detach,
    /// Gives up what data_dir and runtime.data_dir have lost, so that the provider bids again.
    #[command(after_help = "Example:\n  systemctl stop provider\n  provider accept-loss")]
    AcceptLoss,
    /// Moves to the market that succeeds this one: drains, unbonds, and registers and stakes there. Each run does what
    /// is possible by then, and says what it waits for.
    #[command(
        after_help = "Example:\n  provider move --domain apps2.example.org --owner-key owner.json --owner-passphrase-file owner.passphrase"
    )]
    Move(Box<MoveArgs>),
    /// Takes the provider off this machine once no lease and no money needs it; keys and configuration stay.
    #[command(
        after_help = "Example:\n  systemctl disable --now provider provider-remove-ended.timer\n  provider uninstall"
    )]
    Uninstall(UninstallArgs),
    /// Prints a completion script.
    #[command(after_help = "Example:\n  provider completions bash > /etc/bash_completion.d/provider")]
    Completions {
        /// The shell to write completions for.
        shell: Shell,
    },
}

/// Options of `provider setup`.
#[derive(Debug, Args)]
pub struct ProviderSetupArgs {
    /// The market, the owner and this machine's name.
    #[command(flatten)]
    pub common: SetupArgs,
    /// Domain whose names all lead to this machine; tenants' services get theirs below it. apps.HOST when left out.
    #[arg(long)]
    pub domain: Option<String>,
    /// Stakes until the provider has so many SPON; when left out, the least that lets it bid and half as much again.
    #[arg(long, value_name = "SPON")]
    pub stake: Option<Dollars>,
    /// Stakes nothing, since the market's foundation has promised to delegate the stake.
    #[arg(long, conflicts_with = "stake")]
    pub invited: bool,
}

/// Options of `provider earnings`. Each of them shows the days of a period in place of the tokens.
#[derive(Debug, Args)]
pub struct EarningsArgs {
    /// Shows each day, by default the last 30.
    #[arg(long)]
    pub daily: bool,
    /// The first day in UTC, such as 2027-01-01.
    #[arg(long, value_name = "DAY")]
    pub since: Option<Day>,
    /// The last day; today when left out.
    #[arg(long, value_name = "DAY")]
    pub until: Option<Day>,
    /// Prints the days as CSV, without their sum.
    #[arg(long, conflicts_with = "json")]
    pub csv: bool,
}

/// Options of `provider move`.
#[derive(Debug, Args)]
pub struct MoveArgs {
    /// Domain of tenants' services in the next market. It has to be a new one, since leases are numbered anew there.
    #[arg(long)]
    pub domain: String,
    /// Stakes so many SPON in the next market, without waiting for the former stake; that stake when left out.
    #[arg(long, value_name = "SPON")]
    pub stake: Option<Dollars>,
    /// An empty Postgres database for the next market, if store.url names one for this market.
    #[arg(long, value_name = "URL", env = "IONO_NEXT_STORE_URL", hide_env_values = true)]
    pub store_url: Option<String>,
    /// The owner's account, and how it signs.
    #[command(flatten)]
    pub owner: OwnerArgs,
}

/// Options of `provider replace-hot-key`.
#[derive(Debug, Args)]
pub struct ReplaceHotKeyArgs {
    /// Address of the key to replace, as `provider check` shows it.
    #[arg(value_parser = parse_address)]
    pub old: Address,
    /// Keystore of the old key, if keys.hot_key names the new one already.
    #[arg(long, value_name = "FILE")]
    pub old_key: Option<PathBuf>,
    /// File with the old key's passphrase; that of the configuration when left out.
    #[arg(long, value_name = "FILE", requires = "old_key")]
    pub old_passphrase_file: Option<PathBuf>,
    /// Goes on without the old key. Each lease is paused until its tenant sends the manifest again.
    #[arg(long, conflicts_with = "old_key")]
    pub lost: bool,
    /// The provider, if the registry names a key for it that you do not have.
    #[arg(long, value_name = "NUMBER")]
    pub provider: Option<u32>,
    /// The owner's account, and how it signs.
    #[command(flatten)]
    pub owner: OwnerArgs,
}

/// Options of `provider uninstall`.
#[derive(Debug, Args)]
pub struct UninstallArgs {
    /// Folder below which the provider was installed.
    #[arg(long, default_value = "/")]
    pub root: PathBuf,
    /// Uninstalls even while leases run or money waits: tenants lose their data, and stake may be slashed.
    #[arg(long)]
    pub force: bool,
}

/// The order that `provider price` prices.
#[derive(Debug, Clone, Args)]
pub struct OrderArgs {
    /// CPU cores of the order.
    #[arg(long, default_value = "1")]
    pub cpu: Cores,
    /// Memory of the order.
    #[arg(long, default_value = "1Gi")]
    pub memory: Mebibytes,
    /// Disk space of the order, of this machine's class.
    #[arg(long, default_value = "1Gi")]
    pub storage: Mebibytes,
    /// GPUs by model; may be repeated.
    #[arg(long = "gpu", value_name = "MODEL=COUNT", value_parser = gpu)]
    pub gpus: Vec<(GpuModel, u64)>,
    /// Number of exposed ports.
    #[arg(long, default_value_t = 1)]
    pub endpoints: u8,
    /// Time that is paid for.
    #[arg(long, default_value = "1h")]
    pub duration: Seconds,
    /// Dollars an hour that the tenant pays at most.
    #[arg(long, default_value = "1")]
    pub max_rate: Dollars,
}

fn gpu(text: &str) -> Result<(GpuModel, u64), String> {
    let (model, count) = text.split_once('=').unwrap_or((text, "1"));
    let model = model.parse().map_err(|error: BadGpuModel| error.to_string())?;
    let count: u8 = count.parse().map_err(|_| format!("`{count}` is no number of GPUs; write h100=2"))?;
    Ok((model, count.into()))
}

/// A switch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum OnOff {
    /// On.
    On,
    /// Off.
    Off,
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;

    #[test]
    fn the_command_line_is_consistent_and_every_command_has_an_example() {
        let command = Cli::command();
        command.clone().debug_assert();
        for sub in command.get_subcommands() {
            let help = sub.get_after_help().map(ToString::to_string).unwrap_or_default();
            assert!(help.contains(&format!("provider {}", sub.get_name())), "{}", sub.get_name());
        }
    }
}
