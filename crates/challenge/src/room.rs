//! How much room a provider had beside its leases lately. A task that did not fit at some time in its slot is excused.

use iono_primitives::Resources;
use iono_puzzle::Size;
use serde::{Deserialize, Serialize};

/// Earlier amounts that are kept.
const KEPT: usize = 16;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct RoomHistory {
    /// What was free until a block, the oldest first. An amount is dropped when a later one is no larger.
    earlier: Vec<(u64, Size)>,
    /// The latest block in which a lease began or grew.
    grown_in: u64,
    /// Whether the room shrank before and since the last report.
    has_shrunk: [bool; 2],
    /// Fewest leased sixtieths before and since the last report.
    least_leased: [u32; 2],
}

impl RoomHistory {
    /// So much was free until this block.
    pub(crate) fn note_end(&mut self, block: u64, free: Resources) {
        let free = size_of(&free);
        self.earlier.retain(|(_, earlier)| !fits(&free, earlier));
        self.earlier.push((block, free));
        if self.earlier.len() > KEPT {
            self.earlier.remove(0);
        }
    }

    pub(crate) fn note_leased(&mut self, block: u64, before: u32, leased: u32) {
        self.note_shrunk(leased > before);
        if leased > before {
            self.grown_in = block;
        }
        self.least_leased[1] = self.least_leased[1].min(leased);
    }

    /// Returns the fewest leased sixtieths of the time in which the reported slot began.
    pub(crate) fn note_report(&mut self, leased: u32) -> u32 {
        let [before, since] = self.least_leased;
        (self.least_leased, self.has_shrunk) = ([since, leased], [self.has_shrunk[1], false]);
        before
    }

    /// The smallest amounts that were free after a block began, without the present one.
    pub(crate) fn since(&self, block: u64) -> impl Iterator<Item = Size> {
        self.earlier.iter().filter(move |(until, _)| *until >= block).map(|(_, free)| *free)
    }

    pub(crate) fn note_shrunk(&mut self, has_shrunk: bool) {
        self.has_shrunk[1] |= has_shrunk;
    }

    /// Whether anything happened since about the start of the last slot that can excuse a task.
    pub(crate) fn has_shrunk_lately(&self) -> bool {
        self.has_shrunk.contains(&true)
    }

    pub(crate) fn has_grown(&self, since: u64) -> bool {
        self.grown_in >= since
    }

    /// Sixtieths that leases have held without a break for more than a slot.
    pub(crate) fn lasting(&self) -> u32 {
        self.least_leased[0].min(self.least_leased[1])
    }
}

/// The largest task that fits.
pub(crate) fn size_of(free: &Resources) -> Size {
    Size { cores_tenths: free.cpu / 100, memory_mib: free.memory, disk_mib: free.storage, gpus: 0 }
}

pub(crate) fn fits(size: &Size, free: &Size) -> bool {
    size.cores_tenths <= free.cores_tenths
        && size.memory_mib <= free.memory_mib
        && size.disk_mib <= free.disk_mib
}
