use futures::FutureExt as _;

use super::*;

const LIMITS: ConnectionLimits =
    ConnectionLimits { total: 3, when_full: WhenFull::Close, per_client: 1, exempts_loopback: false };

/// Returns the number of the addresses that are admitted while all connections stay open.
fn count_admitted(limits: ConnectionLimits, addresses: &str) -> usize {
    let admission = Admission::new(limits);
    let admit = |address: &str| admission.admit(address.parse().unwrap());
    let open: Vec<Admitted> = addresses.split(' ').filter_map(admit).collect();
    open.len()
}

#[test]
fn connections_are_limited_by_client_and_in_total() {
    let behind_proxy = ConnectionLimits { exempts_loopback: true, ..LIMITS };
    let cases = [
        (LIMITS, "192.0.2.1 192.0.2.1", 1),
        (LIMITS, "192.0.2.1 192.0.2.2 192.0.2.3 192.0.2.4", 3),
        // A connection that is refused keeps no slot.
        (LIMITS, "192.0.2.1 192.0.2.1 192.0.2.1 192.0.2.2 192.0.2.3", 3),
        (LIMITS, "2001:db8::1 2001:db8::2", 1),
        (LIMITS, "2001:db8::1 2001:db8:0:1::1", 2),
        (LIMITS, "127.0.0.1 127.0.0.1", 1),
        (behind_proxy, "127.0.0.1 ::ffff:127.0.0.1 127.0.0.1 127.0.0.1", 3),
        (behind_proxy, "192.0.2.1 192.0.2.1", 1),
        (ConnectionLimits::NONE, "192.0.2.1 192.0.2.1", 2),
    ];
    for (limits, addresses, expected) in cases {
        assert_eq!(count_admitted(limits, addresses), expected, "{addresses}");
    }
}

#[test]
fn a_full_server_waits_until_a_connection_ends() {
    let client = IpAddr::from([192, 0, 2, 1]);
    let admission = Admission::new(ConnectionLimits { total: 1, when_full: WhenFull::Wait, ..LIMITS });
    let first = admission.admit(client).unwrap();
    assert!(admission.ready().now_or_never().is_none());
    drop(first);
    assert!(admission.ready().now_or_never().is_some());
    assert!(admission.admit(client).is_some());
}
