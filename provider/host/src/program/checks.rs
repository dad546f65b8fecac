//! The results of `provider check` and `fizz check`, and the checks that are the same in both.

use iono_runtime::{Limit, Runtime, RuntimeError};

use super::output;
use crate::capacity::MachineOffer;
pub use crate::check_result::{CheckResult, failed, passed};
use crate::config::{Config, Engine};
use crate::health_checks;

/// At least one check failed; the list of checks was printed.
#[derive(Debug, thiserror::Error)]
#[error("{0} of the checks failed")]
pub struct ChecksFailed(pub usize);

/// A check that passed or failed with a message.
#[must_use]
pub fn check_result(name: &'static str, result: Result<String, String>) -> CheckResult {
    match result {
        Ok(message) => passed(name, message),
        Err(message) => failed(name, message),
    }
}

/// Prints the results, as [`output::result`] does.
///
/// # Errors
/// [`ChecksFailed`] when one failed.
pub fn print(
    json: bool,
    checks: &[CheckResult],
    to_text: impl FnOnce(&[CheckResult]) -> String,
) -> anyhow::Result<()> {
    output::result(json, checks, to_text)?;
    let missing = checks.iter().filter(|check| !check.ok).count();
    if missing > 0 { Err(ChecksFailed(missing).into()) } else { Ok(()) }
}

/// A failed check if the runtime misses its folder or a volume. [`engine`] reports an engine that does not answer.
pub async fn missing_data(runtime: &dyn Runtime) -> Option<CheckResult> {
    Some(failed("volumes", runtime.missing_data().await.ok()??.message))
}

/// Free space on the disk of the workloads.
#[must_use]
pub fn disk(config: &Config) -> CheckResult {
    let path = match config.runtime.engine {
        Engine::Docker => &config.runtime.storage_path,
        Engine::Kubernetes => &config.data_dir,
    };
    if let Some(problem) = health_checks::disk_problem(config, vec![config.engine_dir()]) {
        return failed("disk", problem);
    }
    match health_checks::free_mib(path) {
        Ok(free) => passed("disk", format!("{free} MiB free on {}", path.display())),
        Err(error) => failed("disk", format!("{}: {error}", path.display())),
    }
}

/// The engine, the limits that it enforces, and whether it starts containers, also with each card of the offer.
pub async fn engine(engine: &dyn Runtime, config: &Config, offer: Option<&MachineOffer>) -> Vec<CheckResult> {
    let found = match engine.check().await {
        Ok(found) => found,
        Err(error) => return vec![failed("engine", error.to_string())],
    };
    let mut checks = vec![passed("engine", format!("{} {}", found.engine, found.version))];
    // The nodes of a cluster have checks of their own.
    let local = offer.filter(|_| config.runtime.engine == Engine::Docker);
    for limit in found.limits {
        let name = match limit.limit {
            Limit::Cpu => "limit: cpu",
            Limit::Memory => "limit: memory",
            Limit::Pids => "limit: processes",
            Limit::EphemeralDisk => "limit: disk",
            Limit::VolumeSize => "limit: volumes",
            Limit::Egress => "limit: egress",
            Limit::SecretFiles => "limit: secrets",
            Limit::Sandbox => "limit: sandbox",
            Limit::Gpu if local.is_some_and(|offer| sells_nvidia(config, offer)) => "limit: gpus",
            Limit::Gpu => continue,
        };
        checks.push(CheckResult::new(name, limit.enforced, limit.note));
    }
    checks.extend(trial(engine, "trial", "a container", &[]).await);
    for card in local.map_or(&[][..], |offer| &offer.gpus) {
        let subject = format!("a container with the card {}", card.id);
        checks.extend(trial(engine, "trial: gpu", &subject, std::slice::from_ref(&card.id)).await);
    }
    checks
}

/// Whether one of NVIDIA's cards is offered, or is withheld although the owner has set a price for it.
fn sells_nvidia(config: &Config, offer: &MachineOffer) -> bool {
    let priced = offer.withheld.iter().map(|card| &card.gpu).filter(|gpu| config.prices.has_gpu(gpu));
    offer.gpus.iter().chain(priced).any(|gpu| gpu.vendor == "nvidia")
}

/// Checks that a trial container starts; `None` when the engine can make no trial.
async fn trial(
    engine: &dyn Runtime,
    name: &'static str,
    subject: &str,
    cards: &[String],
) -> Option<CheckResult> {
    let reason = match engine.try_container(cards, None).await {
        Ok(()) => return Some(passed(name, format!("{subject} starts"))),
        Err(RuntimeError::Refused(_)) => return None,
        Err(RuntimeError::CannotStart { reason, .. }) => reason,
        Err(error) => error.to_string(),
    };
    let advice = "see the engine's log; after an update of the kernel or a driver, reboot";
    Some(failed(name, format!("{subject} does not start: {reason}; {advice}")))
}
