use std::collections::HashSet;

use super::*;

const PROVIDERS: RangeInclusive<u32> = 1..=5;

fn all_slots() -> impl Iterator<Item = Slot> {
    (0..NUMBERED_SLOTS).map(Slot::Numbered).chain([Slot::Usual])
}

#[test]
fn the_usual_slot_has_the_documented_ports_and_addresses() {
    assert_eq!(Slot::Usual.daemon_ports(), 8600..=8999);
    assert_eq!(Slot::Usual.lease_ports(1), 20_000..=20_099);
    assert_eq!(Slot::Usual.lease_ports(2), 20_100..=20_199);
    assert_eq!(Slot::Usual.lease_addresses(29, 2), "10.101.16.0/20");
    assert_eq!(Slot::Usual.outside_link().address, Ipv4Addr::new(198, 51, 100, 2));
}

#[test]
fn no_port_has_two_purposes() {
    let mut seen = HashSet::new();
    for slot in all_slots() {
        let lease_ports = PROVIDERS.flat_map(|provider| slot.lease_ports(provider));
        for port in slot.daemon_ports().chain(slot.shadowsocks_ports()).chain(lease_ports) {
            assert!(seen.insert(port), "{slot:?} shares port {port}");
        }
    }
}

#[test]
fn no_slots_share_a_subnet_or_a_link() {
    let mut seen = HashSet::new();
    for slot in all_slots() {
        let link = slot.outside_link();
        let mut names = HashSet::from([link.name, link.address.to_string()]);
        for chain_id in 0..NETWORKS {
            names.extend(PROVIDERS.map(|provider| slot.lease_addresses(chain_id, provider)));
        }
        assert!(seen.is_disjoint(&names), "{slot:?}");
        seen.extend(names);
    }
}
