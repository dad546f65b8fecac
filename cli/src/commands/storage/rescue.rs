//! What an owner does after a theft: `iono storage lock`, `rescue`, `dismiss` and `unlock`.
//!
//! A thief with a vault's credential can remove and overwrite objects. A lock shuts all credentials out and stops
//! deletion, and a rescue copies the last good state into a new vault. A "damage" is a change that has removed or
//! overwritten much of a vault; it is reported until the owner dismisses it.

use iono_client::size::format_bytes;
use iono_client::{ErrorKind, Result};
use iono_storage::{Access, Damage, LockGaps, ObjectName, RescueOptions, Vault};
use serde_json::json;

use super::past::warn_of_unfinished;
use super::progress::show_progress;
use super::view::{count_of_objects, printable_name};
use crate::args::storage::When;
use crate::commands::text::{date, short_id};
use crate::output::{Output, Report};

pub(super) async fn lock(output: &Output, vault: &Vault, access: &Access) -> Result<Report> {
    vault.set_locked(access, true).await?;
    let gaps = vault.lock_gaps().await;
    for warning in warnings_of(&gaps) {
        output.warn(&warning);
    }
    let keeping =
        if gaps.older_providers.is_empty() { ", and nothing is deleted while its fund pays" } else { "" };
    let text = format!(
        "the vault is locked{keeping}\n\
         `iono storage rescue NEW_NAME --deposit AMOUNT` copies its last good state into a new vault"
    );
    Ok(Report::new(&json!({ "is_locked": true, "gaps": gaps }), text))
}

/// A warning for each party that may go on deleting in spite of the lock.
fn warnings_of(gaps: &LockGaps) -> Vec<String> {
    let from = date(gaps.deletes_from);
    let until = date(gaps.deletes_until);
    let mut warnings = Vec::new();
    for provider in &gaps.older_providers {
        warnings.push(format!(
            "provider {provider} runs an older holder, which still deletes its copies of removed data from {from} to \
             {until}: rescue the vault before then"
        ));
    }
    for provider in &gaps.unconfirmed_providers {
        warnings
            .push(format!("provider {provider} has not confirmed the lock; repeat the command until it has"));
    }
    if gaps.has_older_indexer {
        warnings.push(format!(
            "the indexer is of an older release, and stops paying for removed data by {until}: rescue the vault before \
             then, or name a newer indexer"
        ));
    }
    warnings
}

pub(super) async fn unlock(vault: &Vault, access: &Access) -> Result<Report> {
    vault.set_locked(access, false).await?;
    let text = "the vault is open again, also for every copy of its credential; what only the lock has kept goes in seven days";
    Ok(Report::new(&json!({ "is_locked": false }), text))
}

pub(super) fn dismissed(damages: &[Damage]) -> Report {
    let line = |damage: &Damage| {
        format!("dismissed the change of {}, after commit {}", date(damage.began_at), damage.last_good_commit)
    };
    let lines: Vec<String> = damages.iter().map(line).collect();
    let text = if lines.is_empty() {
        "there was no large removal or overwrite".to_owned()
    } else {
        lines.join("\n")
    };
    Report::new(&json!({ "dismissed": damages }), text)
}

pub(super) async fn end_schedule(vault: &Vault, folder: &ObjectName) -> Result<Report> {
    vault.end_schedule(folder).await?;
    Ok(Report::new(
        &json!({ "folder": folder }),
        format!("no further backup of {} is expected", printable_name(folder)),
    ))
}

pub(super) async fn run(
    output: &Output,
    access: &Access,
    new_name: String,
    deposit: Option<String>,
    at: Option<When>,
) -> Result<Report> {
    let mut options = RescueOptions::new(new_name);
    options.deposit = deposit;
    options.moment = at.map(|when| when.moment(iono_time::unix_now()));
    let progress = |done, total| show_progress(output, done, total);
    let rescued = Vault::rescue(access, &options, &|text| output.note(text), &progress).await?;
    warn_of_unfinished(output, &rescued.unfinished_runs);
    for why in &rescued.failed {
        output.warn(&format!("not copied: {}", printable_name(why)));
    }
    let copied = format!("copied {}, {}", count_of_objects(rescued.objects), format_bytes(rescued.bytes));
    if !rescued.failed.is_empty() {
        let text =
            format!("{copied}; {} failed, and the same command tries them again", rescued.failed.len());
        return Ok(Report { status: ErrorKind::Failed as u8, ..Report::new(&rescued, text) });
    }
    let old_fund = short_id(access.resolve().await?.credential.vault());
    let text = format!(
        "{copied}\nthe old vault stays locked and costs rent; once you have checked the copy, `iono usage close {old_fund}` ends it"
    );
    Ok(Report::new(&rescued, text))
}
