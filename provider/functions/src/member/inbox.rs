//! The packets that wait for a round. Each sender has its own room, so none can crowd out another.

use std::sync::Arc;

use iono_rounds::{MAX_NODES, Packet};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use crate::peers::size_of_packet;

/// Bytes of one sender.
const ROOM: usize = 8 << 20;
/// Packets of one sender.
const MAX_PACKETS: usize = 128;

/// Each holds its room until it is dropped.
pub(super) type Packets = mpsc::UnboundedReceiver<(Packet, OwnedSemaphorePermit)>;

pub(super) struct Inbox {
    queue: mpsc::UnboundedSender<(Packet, OwnedSemaphorePermit)>,
    rooms: [Arc<Semaphore>; MAX_NODES],
}

impl Inbox {
    pub(super) fn new() -> (Self, Packets) {
        let (queue, packets) = mpsc::unbounded_channel();
        (Self { queue, rooms: std::array::from_fn(|_| Arc::new(Semaphore::new(ROOM))) }, packets)
    }

    /// Drops a packet without room, since rounds repeat theirs.
    pub(super) fn offer(&self, sender: usize, packet: Packet) {
        let bytes = size_of_packet(&packet).clamp(ROOM / MAX_PACKETS, ROOM);
        if let Ok(room) = Arc::clone(&self.rooms[sender]).try_acquire_many_owned(bytes as u32) {
            drop(self.queue.send((packet, room)));
        }
    }
}

#[cfg(test)]
mod tests {
    use iono_rounds::{Body, Signature, Signed};

    use super::*;

    #[test]
    fn a_flood_leaves_room_for_other_senders() {
        let (inbox, mut packets) = Inbox::new();
        let packet = Packet::Message(Signed { from: 0, body: Body::Close, signature: Signature::ZERO });
        (0..1_000).for_each(|_| inbox.offer(0, packet.clone()));
        inbox.offer(1, packet.clone());
        assert_eq!(packets.len(), MAX_PACKETS + 1);
        drop(packets.try_recv());
        inbox.offer(0, packet);
        assert_eq!(packets.len(), MAX_PACKETS + 1);
    }
}
