//! Lets the runner of a function use an idle core beyond the small share that its lease rents. The price of the
//! function's calls pays for that core, so a workload that could compute without calls must not get it.

use iono_runtime::{Service, Workload};

use crate::runner_source::{FUNCTION_RUNNER, FUNCTION_RUNNER_IMAGE};

/// The millicores that a function's lease on a shared CPU rents. No definition can ask for so little in another way.
const SHARED_CPU_MILLIS: u32 = 20;
const BURST_CPU_MILLIS: u32 = 1_000;

/// Raises the CPU limit if only this provider's node of the function can give the lease work. That node checks that
/// calls are paid for.
pub(super) fn allow_for_runner(workload: &mut Workload) {
    // A second service could send calls that nobody pays for.
    if let [service] = workload.services.as_mut_slice()
        && is_plain_runner(service)
        && service.limits.cpu_millis == SHARED_CPU_MILLIS
    {
        service.burst_cpu_millis = Some(BURST_CPU_MILLIS);
    }
}

fn is_plain_runner(service: &Service) -> bool {
    let is_runner = service.image == FUNCTION_RUNNER_IMAGE && service.command == [FUNCTION_RUNNER];
    let takes_any_code = service.args.last().is_some_and(|argument| argument == "--any-code");
    // With files, probes or the loader's variables, a tenant could start a program of its own.
    let has_nothing_else = service.secrets.is_empty()
        && service.ready.is_none()
        && service.live.is_none()
        && service.env.keys().all(|name| name.starts_with("IONO_"));
    service.sealed && service.replicas == 1 && is_runner && takes_any_code && has_nothing_else
}

#[cfg(test)]
mod tests {
    use iono_primitives::LeaseId;

    use super::*;

    fn limit_after(change: fn(&mut Vec<Service>)) -> Option<u32> {
        let mut runner = Service::new("runner", FUNCTION_RUNNER_IMAGE);
        runner.sealed = true;
        runner.command = vec![FUNCTION_RUNNER.to_owned()];
        runner.args = vec!["--any-code".to_owned()];
        runner.limits.cpu_millis = 20;
        let mut workload =
            Workload { lease: LeaseId(1), manifest_hash: String::new(), services: vec![runner] };
        change(&mut workload.services);
        allow_for_runner(&mut workload);
        workload.services[0].burst_cpu_millis
    }

    #[test]
    fn only_a_plain_runner_gets_more_than_it_rents() {
        assert_eq!(limit_after(|_| {}), Some(1_000));
        assert_eq!(limit_after(|all| all.push(Service::new("other", "miner"))), None);
        assert_eq!(limit_after(|all| all[0].image = "miner".to_owned()), None);
        assert_eq!(limit_after(|all| all[0].command = vec!["sh".to_owned()]), None);
        assert_eq!(limit_after(|all| all[0].args.clear()), None);
        assert_eq!(limit_after(|all| all[0].sealed = false), None);
        assert_eq!(limit_after(|all| all[0].env.extend([("LD_PRELOAD".to_owned(), "a".into())])), None);
        assert_eq!(limit_after(|all| all[0].limits.cpu_millis = 100), None);
    }
}
