//! Arguments of `iono snapshot` and `iono deploy --from`.

use std::num::NonZeroU32;

use clap::{ArgGroup, Args, Subcommand};
use iono_snapshots::SnapshotName;

use super::vaults::Consistency;

/// Copy a lease's volumes into a vault, to start from them at any provider
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  iono snapshot take db --stop
  iono snapshot ls
  iono deploy compose.yaml --from db")]
pub(crate) struct Snapshot {
    /// The vault; that of a service is service-NAME
    #[arg(long, global = true, value_name = "NAME", default_value = "default")]
    pub(crate) vault: String,
    #[command(subcommand)]
    pub(crate) command: SnapshotCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum SnapshotCommand {
    Take(Take),
    /// List snapshots, oldest first
    #[command(after_help = "Examples:\n  iono snapshot ls\n  iono snapshot ls --vault service-shop")]
    Ls {
        /// Only snapshots of this name
        name: Option<String>,
    },
    /// Remove one snapshot
    #[command(after_help = "Examples:\n  iono snapshot rm db/3")]
    Rm {
        /// The snapshot, as NAME/NUMBER
        snapshot: SnapshotName,
    },
    /// Remove all snapshots of a name but the newest
    #[command(after_help = "Examples:\n  iono snapshot prune db --keep 7")]
    Prune {
        /// The name of the snapshots
        name: String,
        /// Number of snapshots that stay
        #[arg(long, value_name = "N")]
        keep: NonZeroU32,
    },
    /// Send a snapshot to a lease that waits for its volumes, and let it start
    ///
    /// `iono deploy --from` does this by itself. A lease that has started is never overwritten.
    #[command(after_help = "Examples:\n  iono snapshot restore 12 db/3")]
    Restore {
        /// The lease, by number or name
        lease: String,
        /// NAME/NUMBER, or NAME for the latest
        snapshot: SnapshotName,
    },
}

/// Copy all persistent volumes of a lease
///
/// Files that change during a copy do not fit together, so it needs --stop or --hook. An interrupted snapshot does not
/// count, and the provider then starts the workload again by itself.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("method").args(["stop", "hook"]).required(true)))]
#[command(after_help = "\
Examples:
  iono snapshot take db --stop
  iono snapshot take 12 --name cache --hook 'redis-cli save'")]
pub(crate) struct Take {
    /// The lease, by number or name
    pub(crate) lease: String,
    /// The snapshot's name, to which a number is added [default: the lease's]
    #[arg(long)]
    pub(crate) name: Option<String>,
    #[command(flatten)]
    pub(crate) consistency: Consistency,
}

#[derive(Debug, Args)]
pub(crate) struct Origin {
    /// Fill the volumes from this snapshot before the first start: NAME/NUMBER, or NAME for the latest
    #[arg(long, value_name = "SNAPSHOT", conflicts_with = "resume")]
    pub(crate) from: Option<SnapshotName>,
    /// The vault that has the snapshot of --from
    #[arg(long, value_name = "NAME", default_value = "default", requires = "from")]
    pub(crate) vault: String,
}
