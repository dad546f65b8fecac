//! Checks the vaults as `iono storage status --check` does.

use futures::future::join_all;
use iono_client::{B256, Client, Result};
use iono_storage::{Access, VaultHealth, VaultSummary};
use iono_time::unix_now;
use iono_usage::UsageBook;

use super::{Account, within_limit};
use crate::observation::Vault;

/// The size of a slice with which vaults are opened. Only writes use it, and the watcher makes none.
const SLICE_MIB: u8 = 16;

pub(super) async fn read(client: &Client, account: &Account) -> Result<Vec<Vault>> {
    if client.chain().book.usage_book.is_none() {
        return Ok(Vec::new());
    }
    let access = Access {
        client: client.clone(),
        wallet: account.signer.clone(),
        name: String::new(),
        folder: account.vaults_folder.clone(),
        slice_mib: SLICE_MIB,
    };
    let book = UsageBook::of(client)?;
    let mut closed = Vec::new();
    let mut checks = Vec::new();
    for VaultSummary { fund, name, alarm, .. } in within_limit(iono_storage::Vault::all(&access)).await? {
        let is_closed = within_limit(book.fund(fund)).await?.settings.manager.is_zero();
        if !is_closed {
            checks.push(checked(&access, fund, name));
        } else if alarm.is_some() {
            // A closed vault has no indexer, by its owner's wish, so it is not checked. Only its alarm is reported,
            // until its holders have deleted it.
            let mut health = VaultHealth::new(fund, name.as_deref());
            health.alarm = alarm;
            closed.push(Vault { fund, is_readable: true, findings: health.findings(unix_now()) });
        }
    }
    let mut vaults = join_all(checks).await;
    vaults.extend(closed);
    Ok(vaults)
}

async fn checked(access: &Access, fund: B256, name: Option<String>) -> Vault {
    let access = Access { name: fund.to_string(), ..access.clone() };
    let name = name.as_deref();
    match within_limit(health(&access, name)).await {
        Ok(health) => Vault { fund, is_readable: true, findings: health.findings(unix_now()) },
        Err(failure) => {
            let findings = vec![VaultHealth::new(fund, name).unreadable(&failure.message)];
            Vault { fund, is_readable: false, findings }
        }
    }
}

async fn health(access: &Access, name: Option<&str>) -> Result<VaultHealth> {
    let vault = iono_storage::Vault::open(access).await?;
    let checkup = vault.thorough_checkup().await;
    vault.close().await;
    let mut health = VaultHealth::of(&vault, name);
    match checkup {
        Ok(checkup) => health = health.with_checkup(&checkup),
        // The alarm is known all the same, and must not be lost.
        Err(failure) => health.problem = Some(failure.message),
    }
    Ok(health)
}
