use iono_function_protocol::wire::NodeStatus;

use super::*;

fn all_ready() -> Delays {
    Delays { node_count: 4, ready_nodes: 4, ..Delays::default() }
}

fn report(count: u64, obstacle: &str) -> QueueReport {
    let dropped = (count > 0).then_some(DroppedTriggers { reason: DropReason::QueueFull, count, last_at: 1 });
    QueueReport {
        open: count,
        obstacle: Some(obstacle.to_owned()),
        dropped: dropped.into_iter().collect(),
        ..QueueReport::default()
    }
}

#[test]
fn an_open_call_names_what_matters_most() {
    let dear =
        || Delays { obstacle: Some("gas is dear".to_owned()), missing_confirmations: 2, ..all_ready() };
    let cases = [
        (Delays { ready_nodes: 3, ..all_ready() }, "the nodes are at work"),
        (Delays { missing_confirmations: 2, ..all_ready() }, "it lacks 2 of its confirmations"),
        (dear(), "gas is dear"),
        (Delays { ready_nodes: 2, ..dear() }, "2 of 4 nodes are ready, and a result needs 3"),
        (Delays { is_overdue: true, ..dear() }, "it is overdue; `FunctionBook.expire` frees its reserve"),
    ];
    for (delays, why) in cases {
        assert_eq!(delays.explain(), why);
    }
}

#[test]
fn one_of_four_nodes_can_neither_hide_nor_invent_triggers() {
    for (honest, lie, shown) in [(8, 0, Some(8)), (8, 99, Some(8)), (0, 99, None)] {
        let mut reports = vec![report(honest, "gas\x1b"); 3];
        reports.push(report(lie, "a lie"));
        let expected = shown.map(|count| OpenTriggers { count, oldest_at: None, why: "gas".to_owned() });
        assert_eq!(open_triggers(&reports, &all_ready()), expected);
        assert_eq!(dropped_triggers(&reports, 4).first().map(|dropped| dropped.count), shown);
    }
}

#[test]
fn releases_with_and_without_a_queue_read_each_other() {
    let status = NodeStatus { is_ready: true, ..NodeStatus::default() };
    let of_released: StatusWithQueue = serde_json::from_slice(&serde_json::to_vec(&status).unwrap()).unwrap();
    assert!(of_released.status.is_ready && of_released.queue.is_none());

    let answer = serde_json::to_vec(&StatusWithQueue { status, queue: Some(report(1, "")) }).unwrap();
    assert!(serde_json::from_slice::<NodeStatus>(&answer).unwrap().is_ready);
    assert_eq!(serde_json::from_str::<DropReason>("\"of_a_later_release\"").unwrap(), DropReason::Unknown);
}
