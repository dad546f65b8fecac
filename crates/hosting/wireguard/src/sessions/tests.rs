use proptest::prelude::*;

use super::*;

/// What the members have sent and delivered. Member `n` has the key `[n; 32]`, port `n` and the address 100.96.n.1.
#[derive(Default)]
struct Wire {
    sender: u8,
    sent: Vec<(u8, u8, Vec<u8>)>,
    delivered: Vec<Vec<u8>>,
}

impl Output for Wire {
    fn send(&mut self, datagram: &[u8], to: SocketAddr) {
        self.sent.push((self.sender, to.port() as u8, datagram.to_vec()));
    }

    fn deliver(&mut self, packet: &[u8], to: Ipv4Addr) -> bool {
        self.delivered.extend((to == address(self.sender)).then(|| packet.to_vec()));
        to == address(self.sender)
    }
}

impl Wire {
    fn of(&mut self, member: u8) -> &mut Self {
        self.sender = member;
        self
    }

    fn run(&mut self, members: &mut [Sessions]) {
        while !self.sent.is_empty() {
            let (from, to, datagram) = self.sent.remove(0);
            members[usize::from(to)].receive(&datagram, peer(from).endpoint, self.of(to));
        }
    }
}

fn address(member: u8) -> Ipv4Addr {
    Ipv4Addr::new(100, 96, member, 1)
}

fn peer(member: u8) -> Peer {
    let endpoint = (Ipv4Addr::LOCALHOST, member.into()).into();
    Peer { subnet: address(member), public_key: public_key([member; 32]), endpoint }
}

fn packet(from: u8, to: u8) -> Vec<u8> {
    [
        &[0x45, 0, 0, 26, 0, 0, 0, 0, 64, 17, 0, 0][..],
        &address(from).octets(),
        &address(to).octets(),
        b"secret",
    ]
    .concat()
}

/// Members 0 and 1 know each other; 2 knows them, but they do not know it.
fn network() -> (Vec<Sessions>, Wire) {
    let mut wire = Wire::default();
    let known = [vec![peer(1)], vec![peer(0)], vec![peer(0), peer(1)]];
    let mut members: Vec<_> =
        (0..).zip(known).map(|(n, peers)| Sessions::start([n; 32], &peers, wire.of(n))).collect();
    wire.run(&mut members);
    (members, wire)
}

#[test]
fn packets_pass_encrypted_between_members_only() {
    let (mut members, mut wire) = network();
    assert_eq!(
        members.iter().map(Sessions::connected).collect::<Vec<_>>(),
        [vec![true], vec![true], vec![false; 2]]
    );
    for (from, to) in [(0, 1), (1, 0), (2, 0), (0, 2)] {
        members[usize::from(from)].route(&packet(from, to), address(from), wire.of(from));
    }
    assert!(wire.sent.iter().all(|(_, _, datagram)| !datagram.windows(6).any(|part| part == b"secret")));
    wire.run(&mut members);
    assert_eq!(wire.delivered, [packet(0, 1), packet(1, 0)]);
}

#[test]
fn a_member_cannot_use_the_address_of_another() {
    let (mut members, mut wire) = network();
    members[0].route(&packet(2, 1), address(0), wire.of(0));
    assert!(wire.sent.is_empty());
    members[0].route(&packet(2, 1), address(2), wire.of(0));
    assert_eq!(wire.sent.len(), 1);
    wire.run(&mut members);
    assert!(wire.delivered.is_empty());
}

#[test]
fn a_member_that_starts_anew_is_reached_again_with_what_has_waited() {
    let (mut members, mut wire) = network();
    members[1] = Sessions::start([1; 32], &[peer(0)], wire.of(1));
    members[1].route(&packet(1, 0), address(1), wire.of(1));
    wire.run(&mut members);
    members[0].route(&packet(0, 1), address(0), wire.of(0));
    wire.run(&mut members);
    assert_eq!(wire.delivered, [packet(1, 0), packet(0, 1)]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]
    #[test]
    fn other_bytes_change_nothing(kind in 0..6_u8, size in prop::sample::select(vec![0, 3, 32, 64, 92, 148, MAX_PACKET]), byte: u8) {
        let (mut members, mut wire) = network();
        let bytes: Vec<u8> = [kind, 0, 0, 0, 1, 0, 0, 0].into_iter().chain(std::iter::repeat(byte)).take(size).collect();
        members[0].receive(&bytes, peer(2).endpoint, wire.of(0));
        members[0].route(&bytes, address(0), wire.of(0));
        members[0].route(&packet(0, 1), address(0), wire.of(0));
        wire.run(&mut members);
        prop_assert_eq!(wire.delivered, [packet(0, 1)]);
    }
}
