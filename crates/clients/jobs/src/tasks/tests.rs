use super::*;
use crate::queue::WaitingTasks;

/// An array of the tasks 0 to 2 with two retries, of which task 1 is verified.
fn job() -> Description {
    serde_json::from_str(include_str!("../../tests/job-1/job.json")).unwrap()
}

fn exited(task: u32, provider: u32, code: u8) -> TaskResult {
    TaskResult { task, provider, exit_code: Some(code), ..TaskResult::default() }
}

fn state_with(results: impl IntoIterator<Item = TaskResult>) -> State {
    State { results: results.into_iter().map(|result| (result.task, result)).collect(), ..State::default() }
}

#[test]
fn a_resumed_job_runs_what_has_not_succeeded_and_a_fetch_nothing() {
    let state = state_with([exited(0, 5, 1), exited(1, 5, 0), exited(2, 5, 0)]);
    let mut tasks = Tasks::remaining(&job(), &state, RunMode::Finish);
    assert_eq!(tasks.queue.take(5), Some(Item::task(0)));
    assert_eq!(tasks.queue.take(5), None);
    assert_eq!(tasks.queue.take(6), Some(Item::check(1)));
    assert!(Tasks::remaining(&job(), &state, RunMode::Fetch).queue.is_empty());
}

#[test]
fn a_failed_task_is_retried_away_from_where_it_failed() {
    let mut tasks = Tasks { may_start: true, ..Tasks::default() };
    for (provider, avoided) in [(5, Some(vec![5])), (6, Some(vec![5, 6])), (7, None)] {
        let result = exited(0, provider, 1);
        let attempt = Attempt { run: 0, task: 0, is_check: false };
        let verdict = tasks.finish(&job(), &state_with([result.clone()]), attempt, &result);
        assert_eq!(verdict, Verdict::Failed { is_retried: avoided.is_some() });
        assert_eq!(tasks.queue.waiting().pop(), avoided.map(|avoided| WaitingTasks { avoided, count: 1 }));
        tasks.queue.take(9);
    }
}

#[test]
fn a_check_is_compared_only_if_it_has_ended() {
    let state = state_with([exited(1, 5, 0)]);
    let attempt = Attempt { run: 1, task: 1, is_check: true };
    for (check, expected) in [
        (exited(1, 6, 0), Verdict::Good),
        (exited(1, 6, 1), Verdict::Differs { first_provider: 5 }),
        (TaskResult { exit_code: None, ..exited(1, 6, 0) }, Verdict::Failed { is_retried: true }),
    ] {
        let mut tasks = Tasks { may_start: true, ..Tasks::default() };
        assert_eq!(tasks.finish(&job(), &state, attempt, &check), expected);
    }
}

#[test]
fn the_join_is_queued_once_and_only_if_the_checks_agree() {
    let mut job = job();
    job.spec.array.as_mut().unwrap().has_join = true;
    for (code_of_check, is_due) in [(0, true), (1, false)] {
        let mut state = state_with([exited(0, 5, 0), exited(1, 5, 0), exited(2, 5, 0)]);
        state.checks.insert(1, exited(1, 6, code_of_check));
        let mut tasks = Tasks::remaining(&job, &state, RunMode::Finish);
        assert_eq!(tasks.queue_join_if_due(&state), is_due);
        assert_eq!(tasks.queue.take(5), is_due.then_some(Item::task(JOIN_TASK)));
        assert!(!tasks.queue_join_if_due(&state));
    }
}
