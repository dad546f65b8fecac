//! `iono deploy --from`, and its continuation by `--resume`.
//!
//! The origin is the snapshot from which a new lease gets its volumes. The manifest names it as `NAME/NUMBER@VAULT`.
//! The lease then waits, and is billed, until the client has sent that snapshot.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use async_trait::async_trait;
use iono_client::lease::Restorer;
use iono_client::{Client, Error, ErrorKind, Manifest, Result};
use iono_lease_api::restore_source;
use iono_snapshots::Origin;
use iono_storage::Vault;

use crate::args::lease::Deploy;
use crate::args::snapshot as args;
use crate::commands::storage::open_named;
use crate::context::Context;
use crate::output::Output;

/// Fills the volumes of new leases from snapshots in the user's vaults.
struct FromVaults {
    client: Client,
    output: Output,
    /// The opened vaults by name. One that cannot be opened fails only the deployments that need it.
    vaults: BTreeMap<String, Result<Arc<Vault>>>,
}

/// Returns a client that sends each new lease the snapshot that its manifest names. This opens the vault of `--from`,
/// or with `--resume` the vaults that the unfinished deployments name.
pub(crate) async fn restoring(context: &Context, client: &Client, args: &Deploy) -> Result<Client> {
    let mut names = BTreeSet::new();
    if args.origin.from.is_some() {
        names.insert(args.origin.vault.clone());
    }
    if args.resume {
        for manifest in client.unfinished().await?.iter().filter_map(|record| record.salted().ok()) {
            let source = restore_source(&manifest.manifest().services);
            let origin = source.and_then(|source| source.parse::<Origin>().ok());
            names.extend(origin.map(|origin| origin.vault));
        }
    }
    let mut vaults = BTreeMap::new();
    for name in names {
        vaults.insert(name.clone(), open_named(context, name).await);
    }
    Ok(client.restoring_with(Arc::new(FromVaults {
        client: client.clone(),
        output: context.output.clone(),
        vaults,
    })))
}

/// Names the snapshot of `--from` in the manifest. Without `--from`, a manifest that names one by itself is refused,
/// since a stranger's file must not choose which of the user's data its image gets.
pub(crate) async fn apply(context: &Context, args: &args::Origin, manifest: Manifest) -> Result<Manifest> {
    let Some(snapshot) = args.from.clone() else {
        Origin::require_none_in(&manifest)?;
        return Ok(manifest);
    };
    let origin = Origin { snapshot, vault: args.vault.clone() };
    Box::pin(origin.write_into(manifest, open_named(context, args.vault.clone()))).await
}

impl FromVaults {
    async fn send(&self, lease: u64, source: &str) -> Result<()> {
        let origin: Origin = source.parse()?;
        let unopened = || Error::new(ErrorKind::Manifest, format!("the vault of {origin} is not open"));
        let vault = self.vaults.get(&origin.vault).ok_or_else(unopened)?.clone()?;
        let lease = self.client.lease(lease);
        let restored = super::restore(&self.output, Arc::clone(&vault), &origin.snapshot, &lease).await;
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
