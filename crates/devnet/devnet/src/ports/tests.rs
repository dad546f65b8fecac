use super::*;

fn assigned() -> BTreeMap<String, u16> {
    BTreeMap::from([("provider-1 http".to_owned(), 8600), ("provider-2 http".to_owned(), 8602)])
}

#[test]
fn a_new_port_is_neither_assigned_nor_in_use() {
    assert_eq!(choose(&assigned(), |_| true).unwrap(), 8601);
    assert_eq!(choose(&assigned(), |port| port != 8601).unwrap(), 8603);
    assert!(choose(&assigned(), |_| false).is_err());
}

#[test]
fn providers_give_their_leases_different_ports() {
    assert_eq!(for_leases(1), "20000-20099");
    assert_eq!(for_leases(2), "20100-20199");
}

#[test]
fn a_busy_port_is_named_with_its_purpose() {
    let refusal = |busy: u16| require_free(&assigned(), |port| port != busy).err().map(|error| error.message);
    assert_eq!(refusal(8601), None);
    assert_eq!(refusal(8545).unwrap(), "port 8545 is in use, and the devnet's chain needs it");
    assert_eq!(refusal(8602).unwrap(), "other programs use ports of this devnet: 8602 (provider-2 http)");
}
