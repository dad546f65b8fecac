//! `provider uninstall`: removes the provider from this machine once nobody needs it.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use alloy::primitives::U256;
use anyhow::{Context as _, Result, bail, ensure};
use iono_primitives::LeaseState;
use iono_primitives::money::format_decimal;
use serde_json::json;

use super::remove_ended::StoppedProvider;
use crate::cli::{Common, UninstallArgs};
use crate::requests;
use iono_host::challenge::container;
use iono_host::config::Config;
use iono_host::program::{output, sources};

/// Files that `tools/install-provider` installs, besides the configuration.
const INSTALLED: [&str; 12] = [
    "usr/local/bin/provider",
    "usr/local/bin/provider.previous",
    "usr/local/bin/slark-runner",
    "usr/local/bin/slark-gpu-runner",
    "usr/local/bin/function-runner",
    "etc/systemd/system/provider.service",
    "etc/systemd/system/provider-remove-ended.service",
    "etc/systemd/system/provider-remove-ended.timer",
    "usr/share/doc/ionosphere/provider.md",
    "usr/share/bash-completion/completions/provider",
    "usr/share/zsh/vendor-completions/_provider",
    "usr/share/fish/vendor_completions.d/provider.fish",
];

/// Removes the workloads of leases, the data directory and the programs.
///
/// # Errors
/// While the provider is still needed, and when something cannot be removed.
pub async fn run(common: &Common, config: &Config, options: &UninstallArgs) -> Result<()> {
    let Some(stopped) = StoppedProvider::open(config).await? else {
        bail!("the daemon runs; stop it first: systemctl disable --now provider provider-remove-ended.timer");
    };
    if !options.force {
        let blockers = blockers(config, &stopped).await?;
        ensure!(
            blockers.is_empty(),
            "this provider is still needed:\n- {}\n`--force` removes it all the same",
            blockers.join("\n- ")
        );
    }
    for observed in stopped.runtime.observe().await? {
        stopped.runtime.remove(observed.lease).await?;
    }
    container::remove_all(&*stopped.challenges, None).await?;
    stopped.runtime.retire().await?;
    drop(stopped);

    let installed = INSTALLED.iter().map(|path| options.root.join(path));
    let all: Vec<PathBuf> =
        [config.engine_dir(), config.data_dir.clone()].into_iter().chain(installed).collect();
    let mut removed = Vec::new();
    for path in all {
        if remove(&path).with_context(|| format!("cannot remove {}", path.display()))? {
            removed.push(path);
        }
    }
    let kept = common.config.parent().unwrap_or(Path::new("/"));
    output::result(common.json, &json!({ "removed": removed, "kept": kept }), |_| {
        let removed: Vec<String> = removed.iter().map(|path| format!("removed {}", path.display())).collect();
        format!("{}\n{} stays, with your keys", removed.join("\n"), kept.display())
    })?;
    Ok(())
}

/// Why the provider is still needed, and what to do about it.
async fn blockers(config: &Config, stopped: &StoppedProvider) -> Result<Vec<String>> {
    if stopped.me.0 == 0 {
        return Ok(Vec::new());
    }
    let reader = sources::chain(config)?;
    let mut blockers = Vec::new();
    let mut running = Vec::new();
    for lease in requests::open_leases(&stopped.book) {
        let words = reader.lease_words(lease).await?;
        match words.lease_state() {
            Some(LeaseState::Pending | LeaseState::Active | LeaseState::Paused) => {
                running.push(lease.to_string())
            }
            Some(LeaseState::Closed) if words.payable_seconds() > 0 => {
                blockers.push(format!("the end of lease {lease} is not paid out yet: `provider cash-out`"));
            }
            _ => {}
        }
    }
    if !running.is_empty() {
        blockers.push(format!(
            "leases {} run: start the daemon, `provider drain on`, and wait for their ends",
            running.join(", ")
        ));
    }
    for id in reader.token_ids().await? {
        let word = reader.token(id).await?;
        let ledger = reader.ledger_of(stopped.me, id).await?;
        if ledger > U256::ZERO {
            let (amount, symbol) = (format_decimal(ledger, word.decimals), reader.symbol(id).await);
            blockers.push(format!("{amount} {symbol} wait for you: `provider cash-out --token {id}`"));
        }
    }
    Ok(blockers)
}

/// Removes a file or folder; false when it was not there.
fn remove(path: &Path) -> std::io::Result<bool> {
    let gone = match fs::symlink_metadata(path) {
        Ok(found) if found.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(error) => Err(error),
    };
    match gone {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        gone => gone.map(|()| true),
    }
}
