//! Tracks the reasons why services do not run, as the provider reports them: reports each one once after a short
//! delay, and decides when waiting any longer is useless.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use iono_lease_api::{LeaseStatus, Problem, ServiceStatus};

use crate::error::{Error, ErrorKind};
use crate::event::{Event, describe_problem};

/// How long a problem lasts before it is reported, and before the wait ends.
fn time_limits(code: &str) -> (Duration, Option<Duration>) {
    let seconds = Duration::from_secs;
    match code {
        // The registry has answered the provider, which retries in the meantime.
        Problem::IMAGE_UNAVAILABLE | Problem::REFUSED => (Duration::ZERO, Some(seconds(10))),
        // A service may exit until another service that it needs is up.
        Problem::EXITED => (seconds(3), Some(seconds(60))),
        // Large programs start slowly: only the order's timeout limits that.
        Problem::NO_ANSWER => (seconds(10), None),
        _ => (seconds(3), None),
    }
}

/// The current problems by service.
#[derive(Debug, Default)]
pub(crate) struct ProblemTracker {
    current: BTreeMap<String, ObservedProblem>,
}

#[derive(Debug)]
struct ObservedProblem {
    problem: Problem,
    since: Instant,
    reported: bool,
    /// For how long the service has exited while another one was starting.
    waited_for_others: Duration,
}

impl ProblemTracker {
    /// Reports new problems. Returns a failure when waiting any longer is useless.
    pub(crate) fn update(
        &mut self,
        status: &LeaseStatus,
        now: Instant,
        emit: impl Fn(Event),
    ) -> Option<Error> {
        let blocked: BTreeMap<&str, &Problem> = status.services.iter().filter_map(blocking_problem).collect();
        self.current.retain(|service, observed| {
            blocked.get(service.as_str()).is_some_and(|problem| problem.code == observed.problem.code)
        });
        let mut failure = None;
        for (service, problem) in blocked {
            let new_problem = || ObservedProblem {
                problem: problem.clone(),
                since: now,
                reported: false,
                waited_for_others: Duration::ZERO,
            };
            let observed = self.current.entry(service.to_owned()).or_insert_with(new_problem);
            observed.problem = problem.clone();
            let (report_after, fail_after) = time_limits(&problem.code);
            let lasted = now.saturating_duration_since(observed.since);
            if !observed.reported && lasted >= report_after {
                emit(Event::ServiceBlocked { service: service.to_owned(), problem: problem.clone() });
                observed.reported = true;
            }
            if problem.code == Problem::EXITED && status.services.iter().any(is_starting) {
                observed.waited_for_others = lasted;
            }
            // Engines double the pause between two starts, so the next one can be as far away as the wait was long.
            let excused = 2 * observed.waited_for_others;
            if fail_after.is_some_and(|limit| lasted >= limit + excused) {
                failure = failure.or_else(|| Some(workload_failure(status, service, problem)));
            }
        }
        failure
    }

    /// Describes the current problems, for an operation that stops waiting.
    pub(crate) fn describe(&self) -> Option<String> {
        let all = self.current.iter().map(|(service, observed)| describe_problem(service, &observed.problem));
        let all: Vec<String> = all.collect();
        (!all.is_empty()).then(|| all.join("; "))
    }
}

fn is_starting(service: &ServiceStatus) -> bool {
    let code = service.problem.as_ref().map(|problem| problem.code.as_str());
    matches!(code, Some(Problem::STARTING | Problem::NO_ANSWER))
}

/// The problem of a service, if any; starting does not count as one.
fn blocking_problem(service: &ServiceStatus) -> Option<(&str, &Problem)> {
    let problem = service.problem.as_ref().filter(|problem| problem.code != Problem::STARTING)?;
    Some((&service.name, problem))
}

fn workload_failure(status: &LeaseStatus, service: &str, problem: &Problem) -> Error {
    let lease = status.lease;
    Error::new(ErrorKind::Workload, describe_problem(service, problem)).hint(format!(
        "lease {lease} goes on and is billed: `iono update {lease} FILE` changes it, `iono logs {lease}` may say more, \
         `iono close {lease}` ends it"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures;

    fn status(code: Option<&str>) -> LeaseStatus {
        let problem = code.map(|code| Problem { code: code.into(), message: "manifest unknown".into() });
        fixtures::lease(vec![ServiceStatus { problem, ..fixtures::service(1, 0) }])
    }

    #[test]
    fn permanent_problems_end_the_wait() {
        let (mut problems, start) = (ProblemTracker::default(), Instant::now());
        let at = |seconds| start + Duration::from_secs(seconds);
        let image = status(Some(Problem::IMAGE_UNAVAILABLE));
        assert_eq!(problems.update(&image, at(0), drop), None);
        assert!(problems.describe().unwrap().contains("`app` does not run: manifest unknown"));
        let failure = problems.update(&image, at(10), drop).unwrap();
        assert_eq!(failure.kind, ErrorKind::Workload);
        assert!(failure.hint.unwrap().contains("iono update 7 FILE"));
        // The problem is gone: the next one gets the full time again.
        assert_eq!(problems.update(&status(None), at(11), drop), None);
        assert_eq!(problems.describe(), None);
        assert_eq!(problems.update(&image, at(12), drop), None);
    }

    #[test]
    fn a_service_may_exit_until_its_database_is_up() {
        let mut problems = ProblemTracker::default();
        let start = Instant::now();
        for (seconds, database_problem, has_failed) in [
            (0, Some(Problem::STARTING), false),
            (100, Some(Problem::NO_ANSWER), false),
            (259, None, false),
            (260, None, true),
        ] {
            let database = status(database_problem).services.remove(0);
            let mut both = status(Some(Problem::EXITED));
            both.services.push(ServiceStatus { name: "db".into(), ..database });
            let failure = problems.update(&both, start + Duration::from_secs(seconds), drop);
            assert_eq!(failure.is_some(), has_failed, "after {seconds} s");
        }
    }

    #[test]
    fn slow_starts_do_not_end_the_wait() {
        let (mut problems, start) = (ProblemTracker::default(), Instant::now());
        for code in [Problem::NO_ANSWER, Problem::STARTING, "something_new"] {
            for seconds in [0, 3_600] {
                assert_eq!(
                    problems.update(&status(Some(code)), start + Duration::from_secs(seconds), drop),
                    None
                );
            }
        }
    }
}
