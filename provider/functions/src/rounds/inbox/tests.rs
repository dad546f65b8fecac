use iono_rounds::{Body, Signature, Signed};

use super::*;

#[test]
fn a_flood_leaves_room_for_other_senders() {
    let (inbox, mut packets) = Inbox::new();
    let packet = Packet::Message(Signed { from: 0, body: Body::Close, signature: Signature::ZERO });
    for _ in 0..1_000 {
        inbox.offer(0, packet.clone());
    }
    inbox.offer(1, packet.clone());
    assert_eq!(packets.len(), MAX_PACKETS + 1);
    drop(packets.try_recv());
    inbox.offer(0, packet);
    assert_eq!(packets.len(), MAX_PACKETS + 1);
}
