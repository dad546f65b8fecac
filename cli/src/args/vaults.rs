//! The arguments about vaults that `iono storage`, `iono snapshot` and `iono service` share.

use clap::Args;
use iono_snapshots::{Hook, Method};

/// The default size of a slice, which is the unit in which a vault's encrypted data is stored at holders.
pub(crate) const DEFAULT_SLICE_MIB: u8 = 16;

// Files that change while a snapshot copies them do not fit together. These options choose how that is prevented.
#[derive(Debug, Args)]
pub(crate) struct Consistency {
    /// Stop the workload while a snapshot is copied
    #[arg(long, conflicts_with_all = ["hook", "hook_service"])]
    stop: bool,
    /// Run this shell command in the container before a snapshot, and let the workload go on
    #[arg(long, value_name = "COMMAND", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    hook: Option<String>,
    /// The service in which the hook runs [default: the one with a persistent volume]
    #[arg(long, value_name = "NAME", requires = "hook")]
    hook_service: Option<String>,
}

impl Consistency {
    /// How the files of a snapshot are made consistent; `None` if no option names a method.
    pub(crate) fn method(&self) -> Option<Method> {
        match self.hook.clone() {
            Some(command) => Some(Method::Hook(Hook { command, service: self.hook_service.clone() })),
            None => self.stop.then_some(Method::Stop),
        }
    }
}
