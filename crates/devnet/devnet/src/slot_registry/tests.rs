use super::*;

/// Its search begins at slot 19.
const CHAIN_PORT: u16 = 9545;

#[test]
fn the_search_goes_round_from_the_chains_port() {
    let cases: [(&[u8], Option<u8>); 4] =
        [(&[0, 19, 20], Some(19)), (&[0, 21], Some(21)), (&[3, 18], Some(3)), (&[], None)];
    for (available, expected) in cases {
        assert_eq!(choose(CHAIN_PORT, |number| available.contains(&number)), expected, "{available:?}");
    }
}

#[test]
fn a_slot_stays_taken_until_its_devnet_is_deleted() {
    let machine = tempfile::tempdir().unwrap();
    let registry = SlotRegistry::new(MachineLock::wait_at(machine.path().join("slots")).unwrap());
    let create = |name: &str| {
        let folder = Folder::new(machine.path().join(name));
        std::fs::create_dir(folder.root()).unwrap();
        let slot = registry.claim(&folder, CHAIN_PORT, |_| true).unwrap();
        State::for_new_devnet(CHAIN_PORT, slot).write(&folder).unwrap();
        (folder, slot)
    };

    let (first, first_slot) = create("first");
    assert_eq!(first_slot, Slot::Numbered(19));
    assert_eq!(create("second").1, Slot::Numbered(20));
    first.delete().unwrap();
    assert_eq!(create("third").1, first_slot);
}

#[test]
fn a_slot_with_a_port_in_use_is_passed_over() {
    let machine = tempfile::tempdir().unwrap();
    let registry = SlotRegistry::new(MachineLock::wait_at(machine.path().join("slots")).unwrap());
    let folder = Folder::new(machine.path().join("devnet"));
    let busy_port = *slot::all_ports(19).end();
    assert_eq!(registry.claim(&folder, CHAIN_PORT, |port| port != busy_port).unwrap(), Slot::Numbered(20));
}
