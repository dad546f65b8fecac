//! `provider check`: runs the checks in the daemon if it runs, else in this process.

use anyhow::Result;
use iono_daemon::check::follower_problem;
use iono_host::config::Config;
use iono_host::program::checks::{self, CheckResult, failed, passed};
use iono_primitives::GpuModel;

use super::{as_text, next_market};
use crate::check;
use crate::cli::Common;
use crate::control::{self, ControlError};

/// Runs all checks. A running daemon is asked for them: it may have other settings, rights and limits than this
/// shell.
///
/// # Errors
/// [`checks::ChecksFailed`] when one failed.
pub async fn run(common: &Common, config: &Config) -> Result<()> {
    let mut valid = format!("{} is valid", common.config.display());
    let (source, results) = match control::ask_checks(&config.data_dir).await {
        Ok(results) => ("the running daemon says what follows", results),
        Err(ControlError::NotRunning(_)) => {
            ("it does not run; what follows is as this command sees it", check::all(config, false).await)
        }
        // A daemon of an earlier release does not know the request.
        Err(ControlError::Refused(_)) => (
            "it runs and cannot tell; what follows is as this command sees it",
            check::all(config, true).await,
        ),
    };
    for advice in unreported_spellings(config.prices.gpu.keys(), &results) {
        valid.push_str(&format!("; in [prices.gpu], {advice}"));
    }
    let mut shown = vec![passed("config", valid), passed("daemon", source)];
    if results.iter().any(|result| !result.ok)
        && let Some(state) = next_market::move_in_progress(common, config).await
    {
        shown.push(failed("move", format!("{state}, and comes before any advice below")));
    }
    shown.extend(results);
    if let Some(problem) = follower_problem(&config.telemetry).await {
        shown.push(failed("follower", problem));
    }
    checks::print(common.json, &shown, |checks| {
        let rows = checks.iter().map(|check| {
            let mark = if check.ok { "ok" } else { "MISSING" };
            [mark.to_owned(), check.name.clone().into_owned(), check.message.clone()]
        });
        as_text::table(["", "check", "found"], rows)
    })
}

/// The advice on unknown models that no check has given. A running daemon checks the prices that it has loaded, and
/// the file may have been edited since.
fn unreported_spellings<'m>(
    models: impl Iterator<Item = &'m GpuModel>,
    results: &[CheckResult],
) -> Vec<String> {
    let is_reported =
        |model: &GpuModel| results.iter().any(|result| result.unknown_gpu_models.contains(model));
    models.filter(|model| !is_reported(model)).filter_map(GpuModel::spelling_advice).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_model_that_the_daemon_has_not_loaded_is_named_once() {
        let models: [GpuModel; 2] = ["h100", "i40s"].map(|name| name.parse().unwrap());
        let advice = "`i40s` is no known GPU model; did you mean `l40s`?";
        assert_eq!(unreported_spellings(models.iter(), &[]), [advice]);
        let reported =
            CheckResult { unknown_gpu_models: models[1..].to_vec(), ..passed("prices.gpu", advice) };
        assert!(unreported_spellings(models.iter(), &[reported]).is_empty());
    }
}
