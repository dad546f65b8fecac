//! The results of `provider check` and `fizz check`, and the checks that are the same in both.

use std::borrow::Cow;

use iono_runtime::{Limit, Runtime};
use serde::{Deserialize, Serialize};

use super::output;
use crate::config::{Config, Engine};
use crate::health_checks;

/// The result of one check.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CheckResult {
    /// What was checked.
    pub name: Cow<'static, str>,
    /// Whether the check passed.
    pub ok: bool,
    /// What was found, and what to do about it.
    pub message: String,
}

/// At least one check failed; the list of checks was printed.
#[derive(Debug, thiserror::Error)]
#[error("{0} of the checks failed")]
pub struct ChecksFailed(pub usize);

/// A check that passed.
pub fn passed(name: &'static str, message: impl Into<String>) -> CheckResult {
    CheckResult { name: name.into(), ok: true, message: message.into() }
}

/// A check that failed.
pub fn failed(name: &'static str, message: impl Into<String>) -> CheckResult {
    CheckResult { name: name.into(), ok: false, message: message.into() }
}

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

/// Free space on the disk of the workloads.
#[must_use]
pub fn disk(config: &Config) -> CheckResult {
    let path = match config.runtime.engine {
        Engine::Docker => &config.runtime.storage_path,
        Engine::Kubernetes => &config.data_dir,
    };
    let floor = u64::from(config.runtime.disk_floor.0);
    match health_checks::free_mib(path) {
        Ok(free) if free >= floor => passed("disk", format!("{free} MiB free on {}", path.display())),
        Ok(free) => failed("disk", format!("{free} MiB free on {}, {floor} must stay free", path.display())),
        Err(error) => failed("disk", format!("{}: {error}", path.display())),
    }
}

/// The engine and the limits that it enforces.
pub async fn engine(engine: &dyn Runtime) -> Vec<CheckResult> {
    let found = match engine.check().await {
        Ok(found) => found,
        Err(error) => return vec![failed("engine", error.to_string())],
    };
    let mut checks = vec![passed("engine", format!("{} {}", found.engine, found.version))];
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
            // The check of the capacity reports on GPUs.
            Limit::Gpu => continue,
        };
        checks.push(CheckResult { name: name.into(), ok: limit.enforced, message: limit.note });
    }
    checks
}
