use super::*;

fn assigned() -> BTreeMap<String, u16> {
    BTreeMap::from([("provider-1 http".to_owned(), 8600), ("provider-2 http".to_owned(), 8602)])
}

#[test]
fn a_new_port_is_neither_assigned_nor_in_use() {
    assert_eq!(choose(8600..=8999, &assigned(), |_| true).unwrap(), 8601);
    assert_eq!(choose(8600..=8999, &assigned(), |port| port != 8601).unwrap(), 8603);
    assert!(choose(8600..=8999, &assigned(), |_| false).is_err());
}

#[test]
fn a_new_chain_has_the_requested_port_or_that_of_the_replaced_one() {
    let cases = [
        (None, None, Some(8545)),
        (None, Some(9545), Some(9545)),
        (Some(7000), Some(9545), Some(7000)),
        (Some(0), None, None),
        (Some(61_000), None, None),
    ];
    for (requested, replaced, expected) in cases {
        assert_eq!(for_new_chain(requested, replaced).ok(), expected, "{requested:?} {replaced:?}");
    }
}

#[test]
fn only_another_port_than_the_devnets_is_refused() {
    let cases = [
        (None, Some(9545), true),
        (Some(9545), None, true),
        (Some(9545), Some(9545), true),
        (Some(9545), Some(8545), false),
    ];
    for (requested, present, is_accepted) in cases {
        assert_eq!(require_same(requested, present).is_ok(), is_accepted, "{requested:?} {present:?}");
    }
}

#[test]
fn a_busy_port_is_named_with_its_purpose_and_the_option() {
    let refusal = |busy: u16| require_free(8545, &assigned(), |port| port != busy).err();
    assert!(refusal(8601).is_none());
    let cases = [
        (refusal(8545), "other programs use ports of this devnet: 8545 (chain)"),
        (refusal(8602), "other programs use ports of this devnet: 8602 (provider-2 http)"),
        (
            require_free_for_new_chain(8545, |_| false).err(),
            "port 8545 is in use, and the devnet's chain needs it",
        ),
    ];
    for (error, message) in cases {
        let error = error.unwrap();
        assert_eq!(error.message, message);
        assert!(error.hint.unwrap().contains("--port"));
    }
}
