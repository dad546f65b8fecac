use super::*;

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

#[test]
fn the_failure_of_one_node_stops_the_others_and_is_the_result() {
    let mut progress = Progress::new(2);
    progress.node_answered(0, RunState::Running);
    progress.node_answered(1, RunState::Exited { code: 3, has_outputs: true });
    assert_eq!(progress.exit(), None);
    assert!(progress.must_stop(seconds(1), None));
    progress.stopped(seconds(1));
    assert!(!progress.must_stop(seconds(2), None));
    progress.node_answered(0, RunState::Exited { code: 137, has_outputs: false });
    assert_eq!(progress.exit(), Some(Exit { code: 3, error: None, ranks_with_outputs: vec![1] }));
}

#[test]
fn a_task_that_is_stopped_for_its_time_has_the_code_of_a_timeout() {
    let mut progress = Progress::new(1);
    progress.node_answered(0, RunState::Running);
    assert!(!progress.must_stop(seconds(9), Some(10)));
    assert!(progress.must_stop(seconds(10), Some(10)));
    progress.stopped(seconds(10));
    progress.node_answered(0, RunState::Exited { code: 137, has_outputs: false });
    assert_eq!(progress.exit().unwrap().code, TIMEOUT_CODE);
}

#[test]
fn only_starting_and_stopping_have_to_be_quick() {
    let mut progress = Progress::new(1);
    assert_eq!(progress.stuck(seconds(90)), None);
    assert_eq!(progress.stuck(seconds(91)), Some("the task does not start"));
    progress.node_answered(0, RunState::Running);
    assert_eq!(progress.stuck(seconds(1_000)), None);
    progress.stopped(seconds(1_000));
    assert_eq!(progress.stuck(seconds(1_090)), None);
    assert_eq!(progress.stuck(seconds(1_091)), Some("the task cannot be stopped"));
}
