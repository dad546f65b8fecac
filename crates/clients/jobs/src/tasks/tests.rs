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
    assert_eq!(tasks.queue.take(ProviderId(5)), Some(Item::task(0)));
    assert_eq!(tasks.queue.take(ProviderId(5)), None);
    assert_eq!(tasks.queue.take(ProviderId(6)), Some(Item::check(1)));
    assert!(Tasks::remaining(&job(), &state, RunMode::Fetch).queue.is_empty());
}

#[test]
fn a_checkpoint_gives_further_attempts_only_after_the_loss_of_a_lease() {
    let mut job = job();
    let lost = TaskResult::default();
    assert_eq!(retries_after(&job, &lost), 2);
    job.settings.checkpoint = job.spec.output.clone().map(crate::Checkpoint::new);
    assert_eq!(retries_after(&job, &lost), 4);
    assert_eq!(retries_after(&job, &exited(0, 5, 1)), 2);
}

#[test]
fn a_failed_task_is_retried_away_from_where_it_failed() {
    let mut tasks = Tasks { may_start: true, ..Tasks::default() };
    for (provider, avoided) in
        [(5, Some(vec![ProviderId(5)])), (6, Some(vec![ProviderId(5), ProviderId(6)])), (7, None)]
    {
        let result = exited(0, provider, 1);
        let attempt = Attempt { run: 0, task: 0, is_check: false };
        let decision = tasks.finish(&job(), &state_with([result.clone()]), attempt, &result);
        assert_eq!(
            decision,
            AttemptDecision::Failed { retry: if avoided.is_some() { Retry::Queued } else { Retry::Never } }
        );
        assert_eq!(tasks.queue.waiting().pop(), avoided.map(|avoided| WaitingTasks { avoided, count: 1 }));
        tasks.queue.take(ProviderId(9));
    }
}

#[test]
fn a_check_is_compared_only_if_it_has_ended() {
    let state = state_with([exited(1, 5, 0)]);
    let attempt = Attempt { run: 1, task: 1, is_check: true };
    for (check, expected) in [
        (exited(1, 6, 0), AttemptDecision::Good),
        (exited(1, 6, 1), AttemptDecision::Differs { first_provider: ProviderId(5) }),
        (TaskResult { exit_code: None, ..exited(1, 6, 0) }, AttemptDecision::Failed { retry: Retry::Queued }),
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
        assert_eq!(tasks.queue.take(ProviderId(5)), is_due.then_some(Item::task(JOIN_TASK)));
        assert!(!tasks.queue_join_if_due(&state));
    }
}

/// Runs 20 tasks one by one, at provider 5 unless they avoid it. Returns the number of attempts.
fn attempts(mut job: Description, exit_code: fn(task: u32, provider: u32) -> u8) -> usize {
    job.spec.array.as_mut().unwrap().tasks = "0-19".parse().unwrap();
    job.verified_tasks.clear();
    let mut state = State::default();
    let mut tasks = Tasks::remaining(&job, &state, RunMode::Finish);
    let mut attempts = 0;
    while let Some((provider, item)) =
        (5..8).find_map(|provider| Some((provider, tasks.queue.take(ProviderId(provider))?)))
    {
        let result = exited(item.task, provider, exit_code(item.task, provider));
        state.results.insert(item.task, result.clone());
        tasks.finish(&job, &state, Attempt { run: 0, task: item.task, is_check: false }, &result);
        attempts += 1;
    }
    attempts
}

#[test]
fn an_array_stops_only_if_its_first_tasks_fail_alike_at_a_second_provider_too() {
    assert_eq!(attempts(job(), |_, _| 127), 4, "a typo");
    assert_eq!(attempts(job(), |_, provider| u8::from(provider == 5)), 40, "one bad provider");
    assert_eq!(attempts(job(), |task, _| u8::from(task < 2)), 24, "two bad tasks");
    assert_eq!(attempts(job(), |task, _| u8::from(task > 0)), 58, "a success");
    assert_eq!(attempts(job(), |task, _| 1 + u8::from(task == 1)), 60, "different codes");

    let mut stubborn = job();
    stubborn.settings.keeps_going = true;
    assert_eq!(attempts(stubborn, |_, _| 127), 60);
    let mut search = job();
    search.spec.array.as_mut().unwrap().until_output = Some("found".into());
    assert_eq!(attempts(search, |_, _| 1), 60);
}

#[test]
fn a_failure_whose_retry_is_held_back_is_not_final() {
    let job = job();
    let mut state = State::default();
    let mut tasks = Tasks::remaining(&job, &state, RunMode::Finish);
    let mut finish = |tasks: &mut Tasks, result: TaskResult| {
        let attempt = Attempt { run: 0, task: result.task, is_check: false };
        state.results.insert(result.task, result.clone());
        (tasks.finish(&job, &state, attempt, &result), tasks.held_failures(&state).len())
    };
    while tasks.queue.take(ProviderId(5)).is_some() {}
    finish(&mut tasks, exited(0, 5, 1));
    finish(&mut tasks, exited(1, 6, 1));
    assert_eq!(finish(&mut tasks, exited(2, 7, 1)), (AttemptDecision::Failed { retry: Retry::Held }, 3));
    assert_eq!(finish(&mut tasks, exited(3, 5, 0)), (AttemptDecision::Good, 0));
}
