//! What commands say and do about a vault's money, beside their own work.
//!
//! A vault's fund has a daily limit on what the indexer may reserve for rent. Unless the owner has named one, the limit
//! is automatic, and commands raise it as the vault grows. An alarm says that holders will delete the vault unless its
//! owner acts.

use std::time::Duration;

use alloy::primitives::B256;
use iono_client::{Error, ErrorKind, Result};
use iono_storage::{Alarm, Vault};
use iono_tasks::Periodic;
use iono_time::HOUR;

use crate::context::Context;
use crate::output::{Output, Report};

/// Raises an automatic daily limit. The command's own work does not depend on that, so a failure is a warning.
pub(super) async fn fit_daily_limit(vault: &Vault, output: &Output) {
    match vault.fit_daily_limit().await {
        Ok(Some(limit)) => output.note(&format!("raised the daily limit to {limit}, to fit the rent")),
        Ok(None) => {}
        Err(failure) => output.warn(&format!("cannot fit the daily limit to the rent: {failure}")),
    }
}

/// Adds the cause and the remedy from the vault's alarm to an error about funds. A holder only says that it is unpaid.
pub(super) fn with_true_cause(failure: Error, vault: &Vault) -> Error {
    match vault.alarm() {
        Some(alarm) if failure.kind == ErrorKind::Funds => {
            failure.hint(format!("{}: {}", alarm.cause, alarm.remedy))
        }
        _ => failure,
    }
}

/// Fits the daily limit and shows any alarm once an hour, for a vault that stays open. It runs until it is dropped.
pub(super) async fn watch(vault: &Vault, output: &Output) {
    let mut rounds = Periodic::starting_now(Duration::from_secs(HOUR));
    // The alarm of the first round was shown when the vault was opened.
    let mut is_first = true;
    while rounds.next().await {
        fit_daily_limit(vault, output).await;
        if !is_first && let Ok(Some(alarm)) = vault.read_alarm().await {
            output.warn(&alarm.to_string());
        }
        is_first = false;
    }
}

/// Fits the daily limit after `iono usage top-up`, if the fund belongs to one of the key's vaults.
pub(crate) async fn after_top_up(context: &Context, fund: B256) {
    match open_by_fund(context, fund).await {
        Ok(vault) => {
            fit_daily_limit(&vault, &context.output).await;
            // Money alone does not save a vault whose fund is closed. Any other alarm may end when the indexer next
            // pays the holders, so it is not shown.
            if let Some(alarm) = vault.alarm().filter(|alarm| alarm.is_closed) {
                context.output.warn(&alarm.to_string());
            }
            vault.close().await;
        }
        Err(failure) if failure.kind == ErrorKind::NotFound => {}
        Err(failure) => context.output.warn(&format!("the fund's daily limit stays as it is: {failure}")),
    }
}

async fn open_by_fund(context: &Context, fund: B256) -> Result<Vault> {
    Vault::open(&context.vault_access(fund.to_string()).await?).await
}

/// If the fund that `iono usage close` has closed belongs to a vault, adds to the report when holders will delete the
/// vault's data.
pub(crate) async fn after_close(context: &Context, fund: B256, mut report: Report) -> Report {
    let alarm = async { Alarm::after_closing(&context.vault_access(fund.to_string()).await?).await };
    match alarm.await {
        Ok(Some(alarm)) => {
            report.text += &format!("\n{alarm}");
            report.json["alarm"] = serde_json::json!(alarm);
        }
        Ok(None) => {}
        Err(failure) => context.output.warn(&format!(
            "if this is a vault's fund, holders delete its data after 30 unpaid days; cannot ask them: {failure}"
        )),
    }
    report
}
