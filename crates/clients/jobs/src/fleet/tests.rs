use super::*;

/// A job of at most four leases, with these busy providers and a number of open orders that avoid nobody.
fn fleet(busy: &[u32], open_orders: usize) -> Fleet {
    Fleet {
        max_leases: 4,
        is_spread: false,
        open_orders: (0..open_orders).map(|rental| (rental, Vec::new())).collect(),
        busy_leases: (open_orders..).zip(busy.iter().copied().map(ProviderId)).collect(),
    }
}

fn waiting(count: usize, avoided: &[u32]) -> WaitingTasks {
    WaitingTasks { avoided: avoided.iter().copied().map(ProviderId).collect(), count }
}

#[test]
fn each_waiting_task_asks_for_a_lease_up_to_the_limit() {
    for (case, fleet, waiting, expected) in [
        ("few tasks", fleet(&[], 0), waiting(2, &[]), Demand::Leases(2)),
        ("many tasks", fleet(&[], 0), waiting(9, &[]), Demand::Leases(4)),
        ("a lease has ended", fleet(&[1, 2, 3], 0), waiting(9, &[]), Demand::Leases(1)),
        ("orders count", fleet(&[1, 2], 2), waiting(9, &[]), Demand::AtLimit),
        ("all are ordered", fleet(&[1], 2), waiting(2, &[]), Demand::AlreadyOrdered),
        ("a retry can wait", fleet(&[2], 0), waiting(1, &[1]), Demand::WaitForBusyLease),
        ("a retry needs another provider", fleet(&[1], 0), waiting(1, &[1]), Demand::Leases(1)),
        ("the order is for other tasks", fleet(&[], 1), waiting(1, &[1]), Demand::Leases(1)),
    ] {
        assert_eq!(fleet.demand(&waiting, 0), expected, "{case}");
    }
}

#[test]
fn idle_leases_count_only_as_nodes_of_a_spread_job() {
    let spread = Fleet { is_spread: true, ..fleet(&[], 0) };
    assert_eq!(spread.demand(&waiting(4, &[]), 3), Demand::Leases(1));
    assert_eq!(fleet(&[], 0).demand(&waiting(4, &[1]), 3), Demand::Leases(4));
}

#[test]
fn idle_leases_stay_only_while_tasks_wait_for_an_order() {
    assert!(fleet(&[], 1).keeps_idle_leases(true));
    assert!(!fleet(&[], 1).keeps_idle_leases(false));
    assert!(!fleet(&[1], 0).keeps_idle_leases(true));
}
