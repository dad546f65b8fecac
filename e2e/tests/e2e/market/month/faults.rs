//! Causes each fault, and mends it as the manual says.

use std::fs;
use std::path::PathBuf;

use anyhow::Result;
use iono_e2e::ServiceDaemon;
use iono_time::unix_now;

use super::daemons::{Daemons, Stage};
use super::record::{Product, StatedLoss};
use super::schedule::{Fault, OLD_PROVIDER};
use super::tenants::{SNAPSHOT_SECONDS, Tenants};

/// The finding by which a tenant learns that its service has gone back to a snapshot.
const DATA_LOST: &str = "service:shop:data_lost";

/// A fault that is not mended yet.
pub(super) struct Damage {
    fault: Fault,
    /// In unix seconds of the chain.
    since: u64,
    /// The provider that had the database then.
    database_provider: u32,
    /// Where the data of an unmounted disk is.
    unmounted_disk: Option<PathBuf>,
}

impl Damage {
    pub(super) async fn cause(
        fault: Fault,
        stage: &Stage,
        daemons: &mut Daemons,
        tenants: &Tenants,
    ) -> Result<Self> {
        let database_provider = tenants.database.provider().await?;
        let mut damage = Self { fault, since: unix_now(), database_provider, unmounted_disk: None };
        match fault {
            Fault::KillProvider(id) => _ = daemons.machine(id).provider.daemon()?.kill().await?,
            Fault::KillHolder(id) => daemons.machine(id).holder.kill().await,
            Fault::KillOperator(index) => _ = daemons.operators[index].matchmaker.daemon.kill().await?,
            Fault::KillSlarkNode(index) => _ = daemons.slark_nodes[index].running()?.kill().await?,
            Fault::KillIndexer => daemons.indexer.kill().await,
            Fault::KillController => tenants.database.service.kill_controller().await?,
            Fault::KillBundler => daemons.bundler.stop().await?,
            Fault::CutProviderEndpoint(id) => daemons.machine(id).endpoint.cut(),
            Fault::CutTenantsEndpoint => stage.tenants_endpoint.cut(),
            Fault::UnmountIndexerDisk => damage.unmounted_disk = Some(daemons.indexer.unmount().await?),
            Fault::LoseHolderDisk(id) => daemons.machine(id).holder.lose_data().await?,
            Fault::LoseDatabaseDisk => daemons.machine(database_provider).provider.lose_volumes().await?,
        }
        Ok(damage)
    }

    pub(super) async fn mend(&self, stage: &Stage, daemons: &mut Daemons, tenants: &Tenants) -> Result<()> {
        match self.fault {
            Fault::KillProvider(id) => daemons.machine(id).provider.run().await?,
            Fault::KillHolder(id) | Fault::LoseHolderDisk(id) => {
                daemons.machine(id).holder.start(None).await?
            }
            Fault::KillOperator(index) => daemons.operators[index].matchmaker.run().await?,
            Fault::KillSlarkNode(index) => daemons.slark_nodes[index].run(&stage.network).await?,
            Fault::KillIndexer => daemons.indexer.start(None).await?,
            Fault::KillController => _ = tenants.database.service.up_again(&[]).await?,
            Fault::KillBundler => daemons.bundler.resume().await?,
            Fault::CutProviderEndpoint(id) => daemons.machine(id).endpoint.restore(),
            Fault::CutTenantsEndpoint => stage.tenants_endpoint.restore(),
            Fault::UnmountIndexerDisk => self.mount_again(&daemons.indexer)?,
            Fault::LoseDatabaseDisk => self.begin_without_volumes(daemons, tenants).await?,
        }
        Ok(())
    }

    fn mount_again(&self, daemon: &ServiceDaemon) -> Result<()> {
        // The empty folder that stands in for the mount point is replaced in one step.
        Ok(self.unmounted_disk.iter().try_for_each(|disk| fs::rename(disk, daemon.data()))?)
    }

    /// The service's controller needs no help, but the provider's other tenant does.
    async fn begin_without_volumes(&self, daemons: &mut Daemons, tenants: &Tenants) -> Result<()> {
        let provider = &mut daemons.machine(self.database_provider).provider;
        provider.json(&["accept-loss"]).await?;
        provider.run().await?;
        if provider.id == OLD_PROVIDER {
            tenants.lease.send_manifest().await
        } else {
            tenants.function.repair().await
        }
    }

    /// What the manual lets this fault destroy. Call it when all works again, and the watchers have looked.
    pub(super) async fn stated_losses(&self, tenants: &Tenants) -> Result<Vec<StatedLoss>> {
        let mut losses = Vec::new();
        // A persistent volume lies on one disk of one provider.
        if self.fault == Fault::LoseDatabaseDisk && self.database_provider == OLD_PROVIDER {
            losses.push(StatedLoss { product: Product::Lease, written: 0..=self.since });
        }
        // A service that loses its provider goes back to the latest snapshot, and its tenant is told so.
        if self.hits_database() && tenants.alerts[&Product::Database].open.contains(DATA_LOST) {
            let written = self.since - SNAPSHOT_SECONDS..=self.since;
            losses.push(StatedLoss { product: Product::Database, written });
            tenants.database.account.run("service ack shop").await?;
        }
        Ok(losses)
    }

    fn hits_database(&self) -> bool {
        match self.fault {
            Fault::LoseDatabaseDisk => true,
            Fault::KillProvider(id) | Fault::CutProviderEndpoint(id) => id == self.database_provider,
            _ => false,
        }
    }
}
