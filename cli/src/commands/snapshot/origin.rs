//! `iono deploy --from`. The manifest names the snapshot as `NAME/NUMBER@VAULT`, so `--resume` finds it again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use async_trait::async_trait;
use iono_client::lease::Restorer;
use iono_client::{Client, Error, ErrorKind, Manifest, Result};
use iono_lease_api::{RESTORE_VARIABLE, restore_source};
use iono_snapshots::{Series, SnapshotName, declared_volumes};
use iono_storage::Vault;

use crate::args::lease::Deploy;
use crate::args::snapshot::Origin;
use crate::commands::storage::open_named;
use crate::context::Context;
use crate::output::Output;

struct FromVaults {
    client: Client,
    output: Output,
    /// By name. One that cannot be opened fails only the deployments that need it.
    vaults: BTreeMap<String, Result<Arc<Vault>>>,
}

/// A client that restores the leases of this command.
pub(crate) async fn restoring(context: &Context, client: &Client, args: &Deploy) -> Result<Client> {
    let mut names = BTreeSet::new();
    if args.origin.from.is_some() {
        names.insert(args.origin.vault.clone());
    }
    if args.resume {
        for manifest in client.unfinished().await?.iter().filter_map(|record| record.salted().ok()) {
            let source = restore_source(&manifest.manifest().services).and_then(parse_source);
            names.extend(source.map(|(_, vault)| vault.to_owned()));
        }
    }
    let mut vaults = BTreeMap::new();
    for name in names {
        vaults.insert(name.clone(), Box::pin(open_named(context, name)).await);
    }
    Ok(client.restoring_with(Arc::new(FromVaults {
        client: client.clone(),
        output: context.output.clone(),
        vaults,
    })))
}

/// Names the snapshot in the manifest. One that is missing or does not fit is refused before anything is paid.
pub(crate) async fn apply(context: &Context, origin: &Origin, manifest: Manifest) -> Result<Manifest> {
    let deployment = manifest.parse()?;
    let services = || deployment.services.iter().map(|entry| &entry.service);
    let Some(name) = &origin.from else {
        // A file from a stranger must not choose which of the wallet's data its image gets.
        if restore_source(services()).is_some() {
            let why =
                format!("the manifest has the variable {RESTORE_VARIABLE}, so it would wait for a snapshot");
            return Err(
                Error::new(ErrorKind::Manifest, why).hint("name one with --from, or remove the variable")
            );
        }
        return Ok(manifest);
    };
    if services().any(|service| service.sealed) {
        return Err(Error::new(
            ErrorKind::Manifest,
            "a sealed lease takes no files, so it cannot start from a snapshot",
        ));
    }
    let declared = declared_volumes(services())?;
    let vault = open_named(context, origin.vault.clone()).await?;
    let snapshot = Series::new(Arc::clone(&vault), &name.series)?.find(name.number).await?;
    vault.close().await;
    snapshot.require_fit(&declared)?;
    Ok(manifest.restored_from(&format!("{}@{}", snapshot.name(), origin.vault)))
}

fn parse_source(source: &str) -> Option<(SnapshotName, &str)> {
    let (name, vault) = source.split_once('@')?;
    Some((name.parse().ok()?, vault))
}

impl FromVaults {
    async fn send(&self, lease: u64, source: &str) -> Result<()> {
        let unknown = || Error::new(ErrorKind::Manifest, format!("{RESTORE_VARIABLE} names no snapshot"));
        let (name, vault) = parse_source(source).ok_or_else(unknown)?;
        let vault = self.vaults.get(vault).ok_or_else(unknown)?.clone()?;
        let restored =
            super::restore(&self.output, Arc::clone(&vault), &name, &self.client.lease(lease)).await;
        vault.close().await;
        restored.map(drop)
    }
}

#[async_trait]
impl Restorer for FromVaults {
    async fn restore(&self, lease: u64, source: &str) -> Result<()> {
        let hint = format!(
            "lease {lease} waits and is billed: `iono deploy --resume` tries again, `iono close {lease}` ends it"
        );
        self.send(lease, source).await.map_err(|failure| failure.hint(hint))
    }
}
