//! Packets for calls that this node does not know yet, because a peer has seen the call or its block sooner.

use std::collections::VecDeque;

use alloy::primitives::B256;
use iono_rounds::{MAX_NODES, Packet};

use super::inbox::Inbox;
use crate::peers::size_of_packet;

/// The most bytes that are kept of each sender's packets. The oldest are dropped first.
const MAX_BYTES_PER_SENDER: usize = 4 << 20;

#[derive(Default)]
pub(super) struct EarlyPackets {
    by_sender: [Queue; MAX_NODES],
}

#[derive(Default)]
struct Queue {
    packets: VecDeque<EarlyPacket>,
    bytes: usize,
}

struct EarlyPacket {
    call: B256,
    packet: Packet,
}

impl EarlyPackets {
    pub(super) fn keep(&mut self, sender: usize, call: B256, packet: Packet) {
        let queue = &mut self.by_sender[sender];
        queue.bytes += size_of_packet(&packet);
        queue.packets.push_back(EarlyPacket { call, packet });
        while queue.bytes > MAX_BYTES_PER_SENDER
            && let Some(oldest) = queue.packets.pop_front()
        {
            queue.bytes -= size_of_packet(&oldest.packet);
        }
    }

    /// Moves a call's packets to the inbox of its round.
    pub(super) fn move_to(&mut self, inbox: &Inbox, call: B256) {
        for (sender, queue) in self.by_sender.iter_mut().enumerate() {
            for early in queue.packets.iter().filter(|early| early.call == call) {
                queue.bytes -= size_of_packet(&early.packet);
                inbox.offer(sender, early.packet.clone());
            }
            queue.packets.retain(|early| early.call != call);
        }
    }
}
