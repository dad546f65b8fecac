//! What the devnet's providers have in Docker, and the file systems of their volumes. A provider leaves both in place
//! when it ends, so that tenants do not notice a restart.

use std::path::{Path, PathBuf};

use iono_bindings::AddressBook;
use iono_error::{ErrorContext as _, ErrorKind, Result};
use iono_presets::Program;
use nix::mount::MntFlags;

use crate::folder::Folder;
use crate::state::State;
use crate::{docker, json_file, programs, providers};

#[cfg(test)]
mod tests;

/// A provider puts this label on all that it makes, with the value `CHAIN.REGISTRY.PROVIDER`.
const OWNER_LABEL: &str = "network.ionosphere.owner";
/// The seconds that a container gets to end by itself.
const STOP_SECONDS: &str = "3";

/// The leases of a devnet whose providers do not run.
pub(crate) struct Containers<'a> {
    folder: &'a Folder,
    /// The numbers in the providers' names.
    provider_numbers: Vec<u32>,
    /// Docker's filter for the objects of each provider. A provider that a user has added is not among them.
    filters: Vec<String>,
}

impl<'a> Containers<'a> {
    /// Finds the containers of the devnet in this folder. If the devnet's files are missing or damaged, it finds no
    /// containers. It never guesses which are the devnet's.
    pub(crate) fn of(folder: &'a Folder) -> Self {
        let state = State::read(folder).ok().flatten();
        let book: Option<AddressBook> = json_file::read(&folder.address_book()).ok().flatten();
        let Some((state, book)) = state.zip(book) else {
            return Self { folder, provider_numbers: Vec::new(), filters: Vec::new() };
        };
        let filter =
            |id| format!("label={OWNER_LABEL}={}.{:#x}.{id}", state.chain_id, book.provider_registry);
        Self {
            folder,
            provider_numbers: state.providers.keys().copied().collect(),
            filters: state.providers.values().map(filter).collect(),
        }
    }

    /// Stops the containers and unmounts their volumes, as a reboot does. The providers start them again.
    pub(crate) async fn stop(&self) -> Result<()> {
        self.for_each(&["ps"], &["stop", "-t", STOP_SECONDS]).await?;
        self.unmount_volumes()
    }

    pub(crate) async fn remove(&self) -> Result<()> {
        for number in &self.provider_numbers {
            // `provider uninstall` also removes the leases' firewall rules and secrets. It fails if the provider's data
            // is damaged, so Docker's objects are removed below in any case.
            let _ = self.uninstall(*number).await;
        }
        self.for_each(&["ps", "--all"], &["rm", "--force", "--volumes"]).await?;
        self.for_each(&["network", "ls"], &["network", "rm"]).await?;
        self.for_each(&["volume", "ls"], &["volume", "rm"]).await?;
        self.unmount_volumes()
    }

    async fn uninstall(&self, provider_number: u32) -> Result<String> {
        let name = providers::name(provider_number);
        let mut command = programs::command(Program::Provider.name())?;
        command.arg("--config").arg(self.folder.config_file(&name)).args(["uninstall", "--force"]);
        // `uninstall` also deletes the programs that are installed below `--root`. This folder has none, so the user's
        // installed programs stay.
        command.arg("--root").arg(self.folder.daemon(&name));
        programs::output(&mut command, "provider uninstall").await
    }

    /// Runs Docker's command `action` on the devnet's objects among those that the command `list` shows.
    async fn for_each(&self, list: &[&str], action: &[&str]) -> Result<()> {
        let mut listed = Vec::new();
        for filter in &self.filters {
            listed.push(docker::run(&[list, &["--quiet", "--filter", filter]].concat()).await?);
        }
        let ids: Vec<&str> = listed.iter().flat_map(|lines| lines.lines()).collect();
        if !ids.is_empty() {
            docker::run(&[action, &ids].concat()).await?;
        }
        Ok(())
    }

    fn unmount_volumes(&self) -> Result<()> {
        // The kernel names mount points without links.
        let Ok(daemons) = self.folder.daemons().canonicalize() else { return Ok(()) };
        let mounts =
            std::fs::read("/proc/self/mounts").or_fail(ErrorKind::Failed, "cannot list the mounts")?;
        for mount_point in mount_points_below(&daemons, &String::from_utf8_lossy(&mounts)) {
            let unmounted = cfg_select! {
                target_os = "linux" => nix::mount::umount2(&mount_point, MntFlags::MNT_DETACH),
                _ => nix::mount::unmount(&mount_point, MntFlags::MNT_FORCE),
            };
            unmounted.or_fail(ErrorKind::Setup, format_args!("cannot unmount {}", mount_point.display()))?;
        }
        Ok(())
    }
}

/// Reads `/proc/self/mounts`. The latest mount comes first, since it may lie within an earlier one.
fn mount_points_below(folder: &Path, mounts: &str) -> Vec<PathBuf> {
    let escaped_paths = mounts.lines().rev().filter_map(|line| line.split(' ').nth(1));
    escaped_paths.map(unescape).filter(|path| path.starts_with(folder) && path != folder).collect()
}

/// Decodes a path of `/proc/self/mounts`, in which the kernel writes four characters in octal.
fn unescape(path: &str) -> PathBuf {
    path.replace(r"\040", " ").replace(r"\011", "\t").replace(r"\012", "\n").replace(r"\134", r"\").into()
}
