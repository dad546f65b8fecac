//! Gives a new devnet a numbered [`Slot`] that no other devnet has.
//!
//! Free ports do not show that a slot is free: its devnet may be stopped, or about to start. So each slot has a link
//! to the folder of its devnet. The slot is taken while the state in that folder names it, so it needs no release.

use std::os::unix::fs::symlink;
use std::path::PathBuf;

use iono_error::{Error, ErrorContext as _, ErrorKind, Result};

use crate::folder::{self, Folder};
use crate::machine_lock::MachineLock;
use crate::slot::{self, NUMBERED_SLOTS, Slot};
use crate::state::State;

#[cfg(test)]
mod tests;

/// The registry of the slots that devnets have. It stays locked until this is dropped. Write the devnet's state before
/// that.
pub(crate) struct SlotRegistry(MachineLock);

impl SlotRegistry {
    pub(crate) fn new(lock: MachineLock) -> Self {
        Self(lock)
    }

    /// Finds a slot that has no devnet and whose ports are all free, and links it to this folder.
    pub(crate) fn claim(
        &self,
        folder: &Folder,
        chain_port: u16,
        is_free: impl Fn(u16) -> bool,
    ) -> Result<Slot> {
        let is_available = |number| !self.is_taken(number) && slot::all_ports(number).all(&is_free);
        let Some(number) = choose(chain_port, is_available) else {
            let message =
                format!("all {NUMBERED_SLOTS} ranges of ports for further devnets are taken or in use");
            return Err(Error::new(ErrorKind::Setup, message).hint(format!(
                "delete a devnet with `iono --home FOLDER devnet stop --delete`; `ls -l {}` shows them",
                self.0.folder().display()
            )));
        };
        let link = self.link(number);
        folder::remove(&link)?;
        let linked = symlink(folder.root(), &link);
        linked.or_fail(ErrorKind::Setup, format_args!("cannot write {}", link.display()))?;
        Ok(Slot::Numbered(number))
    }

    fn is_taken(&self, number: u8) -> bool {
        let state = State::read(&Folder::new(self.link(number)));
        matches!(state, Ok(Some(state)) if state.slot == Slot::Numbered(number))
    }

    fn link(&self, number: u8) -> PathBuf {
        self.0.folder().join(format!("slot-{number}"))
    }
}

/// Chooses an available slot. Where the search begins depends on the chain's port. Two users, who do not see each
/// other's links, thus seldom want the same slot.
fn choose(chain_port: u16, is_available: impl Fn(u8) -> bool) -> Option<u8> {
    let first = (chain_port % u16::from(NUMBERED_SLOTS)) as u8;
    (first..NUMBERED_SLOTS).chain(0..first).find(|number| is_available(*number))
}
