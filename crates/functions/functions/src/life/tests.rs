use super::*;

#[test]
fn a_function_runs_while_a_quorum_has_leases() {
    for (ends, nodes, expected) in [
        (vec![40, 10, 30, 20], 4, Some(20)),
        (vec![40, 10, 30], 4, Some(10)),
        (vec![40, 30], 4, None),
        (vec![40], 1, Some(40)),
        (vec![], 0, None),
    ] {
        assert_eq!(end_of_quorum(ends.clone(), nodes), expected, "{ends:?} of {nodes}");
    }
}

#[test]
fn a_lease_that_nobody_has_closed_still_ends() {
    let lease = |state: LeaseState| LeaseWords { state: state as u8, end: 100, ..LeaseWords::default() };
    assert!(is_paid(&lease(LeaseState::Active), 99));
    assert!(is_paid(&lease(LeaseState::Paused), 99));
    assert!(!is_paid(&lease(LeaseState::Active), 100));
    assert!(!is_paid(&lease(LeaseState::Closed), 99));
}

#[test]
fn the_warning_begins_three_days_ahead() {
    let headline = |paid_until| end_of_life("a", paid_until, 0).map(|finding| finding.headline());
    assert_eq!(headline(Some(WARNING_SECS + 1)), None);
    assert_eq!(headline(Some(WARNING_SECS)).unwrap(), "function a: it stops within 72 h");
    assert!(headline(None).unwrap().starts_with("function a: it has stopped"));
}
