//! The packets that wait for a round. Each sender has its own room, so none can crowd out another.

use std::sync::Arc;

use iono_rounds::{MAX_NODES, Packet};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use crate::peers::size_of_packet;

/// The most bytes of one sender's packets that wait.
const MAX_BYTES: usize = 8 << 20;
/// The most packets of one sender that wait.
const MAX_PACKETS: usize = 128;

/// The end from which the round takes its packets.
pub(super) type Packets = mpsc::UnboundedReceiver<Waiting>;

/// A packet that takes up its sender's room until this is dropped.
pub(super) struct Waiting {
    pub(super) packet: Packet,
    _room: OwnedSemaphorePermit,
}

pub(super) struct Inbox {
    queue: mpsc::UnboundedSender<Waiting>,
    /// Each sender's semaphore has a permit for each free byte.
    rooms: [Arc<Semaphore>; MAX_NODES],
}

impl Inbox {
    pub(super) fn new() -> (Self, Packets) {
        let (queue, packets) = mpsc::unbounded_channel();
        let rooms = std::array::from_fn(|_| Arc::new(Semaphore::new(MAX_BYTES)));
        (Self { queue, rooms }, packets)
    }

    /// Queues a packet. It is dropped if its sender has no room, since rounds repeat their packets.
    pub(super) fn offer(&self, sender: usize, packet: Packet) {
        // Counting a small packet as a larger one limits their number too.
        let bytes = size_of_packet(&packet).clamp(MAX_BYTES / MAX_PACKETS, MAX_BYTES);
        if let Ok(room) = Arc::clone(&self.rooms[sender]).try_acquire_many_owned(bytes as u32) {
            drop(self.queue.send(Waiting { packet, _room: room }));
        }
    }
}

#[cfg(test)]
mod tests;
