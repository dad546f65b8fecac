//! The methods of a vault that take many steps. Each passes its work to the module of its job.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use iono_client::{Amount, Result};
use iono_sharing::{Id, SiteDomain, SiteName};
use iono_vault::ObjectName;
use tokio::io::AsyncWrite;

use crate::access::{Access, CredentialAccess};
use crate::catalog::{self, VaultSummary};
use crate::checkup::{self, Checkup};
use crate::credential::Credential;
use crate::damage::{self, Damage};
use crate::files::{self, Transferred, UploadOptions, Uploaded};
use crate::filter::Filter;
use crate::limit::{fit_daily_limit, fit_daily_limit_to};
use crate::listing::Listing;
use crate::lock_gaps::{self, LockGaps};
use crate::pay::{self, Debt};
use crate::progress::Progress;
use crate::query::{self, Matches};
use crate::rescue::{self, RescueOptions, Rescued};
use crate::setup::{self, InitOptions};
use crate::sharing::{
    DomainInfo, FolderLink, LinkInfo, LinkTerms, Published, SiteInfo, Source, domains, links, sites,
};
use crate::snapshot::{self, SnapshotInfo};
use crate::status::{self, Status};
use crate::undo::{self, UndoStatus};
use crate::vault::Vault;
use crate::verification::Effort;
use crate::versions::{self, Effect, Version, VersionId, VersionPage};
use crate::write::{Write, WriteError};
use crate::{checkpoints, compact, recover, runs};

impl Access {
    /// The vault's credential, for a machine that is not to have the wallet's key. This first has the indexer and the
    /// holders enforce the vault's undo time (how long removed data is kept), so that a thief of the credential cannot
    /// delete data sooner.
    pub async fn credential(&self) -> Result<Credential> {
        undo::publish_undo_time(self).await?;
        Ok(Credential { owners_reader: None, ..self.resolve().await?.credential })
    }
}

/// Settings, money and upkeep.
impl Vault {
    /// Creates the vault or changes it, and waits until it has its holders.
    pub async fn init(access: &Access, options: &InitOptions, note: &(dyn Fn(&str) + Sync)) -> Result<Self> {
        setup::init(access, options, note).await
    }

    /// All vaults of the wallet, oldest first. The name in `access` does not matter.
    pub async fn all(access: &Access) -> Result<Vec<VaultSummary>> {
        catalog::all(access).await
    }

    /// Deletes the cache, reads the whole journal again, and has the indexer do the same if it has lost the vault. The
    /// journal has to have the last commit that this machine has seen, unless `is_forced`.
    pub async fn recover(access: &Access, is_forced: bool, note: &(dyn Fn(&str) + Sync)) -> Result<Self> {
        recover::recover(access, is_forced, note).await
    }

    /// [`Vault::recover`] by a credential.
    pub async fn recover_with(
        access: &CredentialAccess,
        is_forced: bool,
        note: &(dyn Fn(&str) + Sync),
    ) -> Result<Self> {
        recover::recover_with(access, is_forced, note).await
    }

    /// Has the vault keep removed data for so many days. Beyond seven, only [`Vault::tidy`] and [`Vault::compact`] end
    /// the rent of that data.
    pub async fn set_undo_days(&self, access: &Access, days: u16) -> Result<()> {
        undo::set_days(self, access, days).await
    }

    /// [`Vault::set_undo_days`] for a vault that has never had data or an undo time. It leaves any other as it is.
    /// Returns false if the indexer or the holders are too old for more than seven days.
    pub async fn set_undo_days_if_new(&self, access: &Access, days: u16) -> Result<bool> {
        undo::set_days_if_new(self, access, days).await
    }

    /// Locks the vault's own keys out, and so all credentials, or lets them in again. Nobody writes to a locked vault,
    /// and only its owner reads it, as a [`PastVault`](crate::PastVault). Nothing is deleted while its fund pays.
    pub async fn set_locked(&self, access: &Access, is_locked: bool) -> Result<()> {
        undo::set_locked(self, access, is_locked).await
    }

    /// The parties that go on deleting although the vault has just been locked.
    pub async fn lock_gaps(&self) -> LockGaps {
        lock_gaps::gaps(self).await
    }

    /// Locks a vault, creates another with its settings, and copies the objects of its last good state there. The same
    /// call continues a rescue that was interrupted.
    pub async fn rescue(
        access: &Access,
        options: &RescueOptions,
        note: &(dyn Fn(&str) + Sync),
        progress: Progress<'_>,
    ) -> Result<Rescued> {
        rescue::rescue(access, options, note, progress).await
    }

    /// How far back the vault can be read, and how much it keeps for that.
    pub async fn undo_status(&self) -> Result<UndoStatus> {
        undo::status(self).await
    }

    /// The vault's health and costs. It works without the indexer, and then says so.
    pub async fn status(&self) -> Result<Status> {
        Ok(status::examine(self, Effort::Quick).await?.status)
    }

    /// The status for monitoring. It has a problem unless the holders themselves list every copy of every piece, so it
    /// waits for slow holders, and takes longer the larger the vault is.
    pub async fn checked_status(&self) -> Result<Status> {
        Ok(status::examine(self, Effort::Thorough).await?.status)
    }

    /// [`Vault::status`], and whether the vault works and its backups are whole and fresh. The first call on a machine
    /// reads all commits that the holders keep.
    pub async fn checkup(&self) -> Result<Checkup> {
        checkup::check(self, Effort::Quick).await
    }

    /// [`Vault::checkup`] with the [`Vault::checked_status`].
    pub async fn thorough_checkup(&self) -> Result<Checkup> {
        checkup::check(self, Effort::Thorough).await
    }

    /// Stops this machine from reporting the large removals and overwrites found so far, and returns them.
    pub async fn dismiss_damages(&self) -> Result<Vec<Damage>> {
        damage::dismiss(self, undo::time(self).await).await
    }

    /// Raises the fund's daily limit to fit the rent, unless the owner has named one, and returns the new limit. A
    /// [`Writer`](crate::Writer) does that by itself. Call it now and then if you use [`Vault::write`].
    pub async fn fit_daily_limit(&self) -> Result<Option<Amount>> {
        fit_daily_limit(self).await
    }

    /// [`Vault::fit_daily_limit`] for a vault that will be billed for so many bytes. Call it before a credential stores
    /// them, since that cannot raise the limit.
    pub async fn fit_daily_limit_to(&self, expected_bytes: u64) -> Result<Option<Amount>> {
        fit_daily_limit_to(self, expected_bytes).await
    }

    /// Pays the holders that refuse to work for lack of rent, and returns their debts. It pays the smallest first, up
    /// to `most` whole tokens in all; without `most` it only lists them. If it cannot pay one, it pays the others and
    /// then fails.
    pub async fn pay(&self, access: &Access, most: Option<&str>) -> Result<Vec<Debt>> {
        pay::pay_debts(&self.journal, access, most).await
    }

    /// Compacts all slices of which at most half is used, and returns their number. Other clients may write meanwhile:
    /// a move applies to the objects that use the slice at its commit.
    pub async fn compact(self: &Arc<Self>) -> Result<usize> {
        self.require_writable()?;
        checkpoints::remove_abandoned(self).await?;
        compact::remove_orphans(self).await?;
        compact::compact(self).await
    }

    /// Merges small slices if enough have gathered, or compacts a few half-empty ones, or works on a snapshot that is
    /// due. It also removes what uploads have left that nobody has continued for a week, and frees the slices of
    /// removed objects of more than 65,536 slices. Call it after writes.
    ///
    /// One call copies at most 4 MiB, and returns the number of slices that it has rewritten. If nothing is due, it sends
    /// no request and returns 0. A failure loses nothing, and the next call tries again.
    pub async fn tidy(self: &Arc<Self>) -> Result<usize> {
        self.require_writable()?;
        checkpoints::remove_abandoned(self).await?;
        compact::remove_orphans(self).await?;
        compact::collect_garbage(self).await
    }

    /// Writes a snapshot of the journal now, which [`Vault::compact`] does when one is due. With `allows_trimming`,
    /// holders may from now on delete the commits before a snapshot, also in a vault that 0.3.0 has begun.
    pub async fn snapshot(&self, allows_trimming: bool) -> Result<SnapshotInfo> {
        self.require_writable()?;
        snapshot::make(self, allows_trimming).await
    }
}

/// Files, folders and documents.
impl Vault {
    /// Stores a file as `to`, or in it if that ends with a slash or is a bucket. The files of a folder go below `to`.
    ///
    /// It sends only what the vault lacks, and continues an upload that was interrupted. A file of a folder that cannot
    /// be stored is named in the result, and does not stop the others.
    pub async fn upload(
        self: &Arc<Self>,
        from: &Path,
        to: &ObjectName,
        options: &UploadOptions,
        progress: Progress<'_>,
    ) -> Result<Uploaded> {
        files::upload(self, from, to, options, progress).await
    }

    /// [`Vault::upload`], which for a folder also records the start and the end of the run. So the log shows it as one
    /// entry, and a restore can tell whether it has finished.
    ///
    /// With an `interval`, the backup is [overdue](Checkup::overdue) if no run finishes for that long, and an eighth more.
    /// Without one, the folder keeps the schedule that it has.
    pub async fn back_up(
        self: &Arc<Self>,
        from: &Path,
        to: &ObjectName,
        options: &UploadOptions,
        interval: Option<Duration>,
        progress: Progress<'_>,
    ) -> Result<Uploaded> {
        runs::back_up(self, from, to, options, interval, progress).await
    }

    /// Has the vault expect no further backup of this folder.
    pub async fn end_schedule(&self, folder: &ObjectName) -> Result<()> {
        runs::end_schedule(self, folder).await
    }

    /// [`Vault::upload`] with the default options. It fails unless all files are stored.
    pub async fn put_path(
        self: &Arc<Self>,
        from: &Path,
        to: &ObjectName,
        progress: Progress<'_>,
    ) -> Result<Transferred> {
        self.upload(from, to, &UploadOptions::default(), progress).await?.into_complete()
    }

    /// Writes the object `from` to the file or into the folder `to`; if there is none, or it is empty, those below
    /// `from/` into the folder. A file gets its name only when it is complete.
    pub async fn get_path(
        &self,
        from: &ObjectName,
        to: &Path,
        progress: Progress<'_>,
    ) -> Result<Transferred> {
        files::get_path(self, from, to, false, progress).await
    }

    /// [`Vault::get_path`] that also restores the links, modes, owners and times of an [archive](UploadOptions::archive).
    pub async fn restore(&self, from: &ObjectName, to: &Path, progress: Progress<'_>) -> Result<Transferred> {
        files::get_path(self, from, to, true, progress).await
    }

    /// The bytes that [`Vault::get_path`] would fetch.
    pub async fn size_of(&self, name: &ObjectName) -> Result<u64> {
        files::size_of(self, name).await
    }

    /// Writes an object to a stream. `progress` gets the bytes of each chunk.
    pub async fn get_into(
        &self,
        name: &ObjectName,
        to: impl AsyncWrite + Unpin,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<()> {
        files::get_into(self, name, to, progress).await
    }

    /// Removes the object; if there is none and `is_recursive`, those below `name/`.
    pub async fn remove(self: &Arc<Self>, name: &ObjectName, is_recursive: bool) -> Result<Transferred> {
        files::remove(self, name, is_recursive).await
    }

    /// Reads the JSON objects whose names begin with `prefix`, until `limit` of them match the filter.
    pub async fn query(&self, prefix: &ObjectName, filter: &Filter, limit: usize) -> Result<Matches> {
        query::query(self, prefix, filter, limit).await
    }
}

/// Versions. Every write to a bucket follows its [`Versioning`](crate::Versioning).
impl Vault {
    /// The version of an object with this id, or its latest one. Either can be a delete marker.
    pub async fn version(&self, name: &ObjectName, id: Option<VersionId>) -> Result<Option<Version>> {
        Ok(versions::read(self.index(), name, id).await?)
    }

    /// One page of the versions in a bucket, which the prefix has to name. With `after_version` it begins among those
    /// of the name `listing.after`.
    pub async fn versions(
        &self,
        listing: Listing<'_>,
        after_version: Option<VersionId>,
    ) -> Result<VersionPage> {
        Ok(versions::page(self.index(), listing, after_version).await?)
    }

    /// [`Vault::write`], which returns an effect for each single object of a bucket that the write names.
    pub async fn write_with_effects(self: &Arc<Self>, write: Write) -> Result<Vec<Effect>, WriteError> {
        self.require_writable()?;
        self.queue.submit(write).await
    }

    /// The unix time that both this machine and the chain have reached. If data expires by it, neither a wrong clock
    /// nor a lying RPC removes any early.
    pub async fn confirmed_time(&self) -> u64 {
        self.terms.reload_if_stale().await;
        self.terms.get().fund.now.as_secs().min(iono_time::unix_now())
    }
}

/// Links and sites.
impl Vault {
    /// Stores a copy of a file under a fresh key, and has the indexer serve it at a link.
    pub async fn share(
        self: &Arc<Self>,
        source: &Source,
        terms: LinkTerms,
        progress: Progress<'_>,
    ) -> Result<LinkInfo> {
        links::create(self, source, terms, progress).await
    }

    /// As [`Vault::share`], for all files and folders below a folder. Symbolic links are left out.
    pub async fn share_folder(
        self: &Arc<Self>,
        source: &Source,
        terms: LinkTerms,
        progress: Progress<'_>,
    ) -> Result<FolderLink> {
        links::create_for_folder(self, source, terms, progress).await
    }

    /// The open links, and those that ended within 30 days.
    pub async fn links(&self) -> Result<Vec<LinkInfo>> {
        links::list(self).await
    }

    /// Ends a link and deletes its copy, also during a download.
    pub async fn revoke_link(&self, id: Id) -> Result<()> {
        links::revoke(self, id).await
    }

    /// Publishes the files of a folder, and then removes the versions before. Without `daily_traffic` a site keeps its
    /// budget.
    pub async fn publish_site(
        self: &Arc<Self>,
        folder: &Path,
        name: &SiteName,
        daily_traffic: Option<u64>,
        progress: Progress<'_>,
    ) -> Result<Published> {
        sites::publish(self, folder, name, daily_traffic, progress).await
    }

    /// The sites in the vault, and those that the indexer has.
    pub async fn sites(&self) -> Result<Vec<SiteInfo>> {
        sites::list(self).await
    }

    /// Has a site served at a domain, as soon as that has the DNS records which the result names.
    pub async fn add_domain(&self, claim: &SiteDomain) -> Result<DomainInfo> {
        domains::add(self, claim).await
    }

    /// The own domains of all sites. The indexer looks them up for this.
    pub async fn domains(&self) -> Result<Vec<DomainInfo>> {
        domains::list(self).await
    }

    /// Stops serving a site at a domain.
    pub async fn remove_domain(&self, claim: &SiteDomain) -> Result<()> {
        domains::remove(self, claim).await
    }

    /// Ends a site, and removes its copy.
    pub async fn remove_site(&self, name: &SiteName) -> Result<()> {
        domains::forget_site(self, name).await?;
        sites::remove(self, name).await
    }
}

#[cfg(test)]
mod tests;
