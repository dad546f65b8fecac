//! The history of a container whose events this process did not see, from the engine's answer.

use bollard::models::{ContainerInspectResponse, RestartPolicyNameEnum};
use iono_runtime::{Crashes, Exit, ExitReason, RestartPolicy, now};

use super::histories::ContainerHistory;
use crate::engine::labels::Container;
use crate::engine::time::{NANOS_PER_MILLI, parse_time};

/// Parses a time of the engine as milliseconds since 1970; the engine writes the year 1 for "never".
fn millis(time: Option<&str>) -> Option<u64> {
    parse_time(time?).map(|nanos| nanos / NANOS_PER_MILLI).filter(|millis| *millis > 0)
}

/// The history that the engine still knows. `oom_record` is the kernel's newest record on a kill for lack of memory.
pub(super) fn history(
    inspected: &ContainerInspectResponse,
    container: &Container,
    oom_record: u64,
) -> ContainerHistory {
    let state = inspected.state.as_ref();
    let started_at = millis(state.and_then(|state| state.started_at.as_deref()));
    let ended_at = millis(state.and_then(|state| state.finished_at.as_deref()));
    let policy =
        inspected.host_config.as_ref().and_then(|host| host.restart_policy.as_ref()).and_then(|p| p.name);
    // Only the disk watch removes a container's restart policy, when it stops the container for writing more than its
    // quota.
    let stopped = container.restart != RestartPolicy::Never && policy == Some(RestartPolicyNameEnum::NO);
    let last_exit = ended_at.and_then(|at| {
        let state = state?;
        let code = state.exit_code.unwrap_or(-1);
        let error = state.error.as_deref().unwrap_or_default();
        let reason = match code {
            _ if stopped => ExitReason::DiskQuota,
            _ if state.oom_killed == Some(true) || oom_record > 0 => ExitReason::OutOfMemory,
            _ if !error.is_empty() => ExitReason::CannotStart,
            0 => ExitReason::Completed,
            _ => ExitReason::Failed,
        };
        // While a container runs, the engine does not keep the exit code of the previous run.
        (state.running != Some(true) || stopped).then_some(Exit { code, reason, at })
    });
    let restarts = inspected.restart_count.and_then(|count| u32::try_from(count).ok()).unwrap_or(0);
    // Of exits before this process started only the number and the last run are known.
    let steady = Crashes::are_over(started_at, ended_at.filter(|at| Some(*at) > started_at).unwrap_or(now()));
    let crashes = Some(restarts + u32::from(last_exit.is_some())).filter(|count| *count > 0 && !steady);
    ContainerHistory {
        restarts,
        crashes: crashes.map(|count| Crashes { count, since: ended_at.unwrap_or_default() }),
        exits: restarts + u32::from(last_exit.is_some()),
        has_exited: last_exit.is_some(),
        last_exit,
        started_at,
        oom_record,
        ..ContainerHistory::default()
    }
}
