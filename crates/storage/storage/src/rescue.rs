//! Copies a state of a vault into a new one. A stolen credential cannot be revoked, but it does not open the new vault.
//!
//! A rescue locks the old vault, opens an earlier state of it, creates the new vault, and copies the objects. The new
//! vault records its *origin*, the old vault's fund and commit, so that a repeated rescue goes on with the same state.

mod copy;

use std::sync::Arc;

use iono_client::{Error, ErrorKind, Result};
use iono_storage_rules::money::limit::DailyLimit;
use iono_vault::{Change, Object, ObjectName, UndoTime};
use serde::Serialize;

use crate::access::{Access, CredentialAccess};
use crate::past::{Moment, PastVault};
use crate::progress::Progress;
use crate::runs::{self, Run};
use crate::setup::{self, InitOptions};
use crate::stage::now;
use crate::vault::Vault;
use crate::{damage, undo};

/// The key of the new vault's hidden object that says which state it is a copy of.
const ORIGIN_KEY: &str = "rescued-from";
const FUND_HEADER: &str = "fund";
const COMMIT_HEADER: &str = "commit";
/// The prefix that every object's name has.
const ALL_NAMES: &str = "";

/// What [`Vault::rescue`] is to do.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct RescueOptions {
    /// The name of the new vault.
    pub name: String,
    /// Whole tokens for the new vault's fund. A rescue that is repeated needs none.
    pub deposit: Option<String>,
    /// The state to copy. By default it is that before the first large removal or overwrite, or else the latest.
    pub moment: Option<Moment>,
}

impl RescueOptions {
    /// The default options for a rescue into a new vault of this name.
    #[must_use]
    pub fn new(name: String) -> Self {
        Self { name, deposit: None, moment: None }
    }
}

/// What a rescue has done.
#[derive(Debug, Clone, Default, Serialize)]
#[non_exhaustive]
pub struct Rescued {
    /// The commit of the old vault whose state was copied.
    pub commit: u64,
    /// The number of objects that the new vault has of it, without the marks of folders.
    pub objects: usize,
    /// The size of the copied objects, in bytes.
    pub bytes: u64,
    /// The objects that could not be read, each with its reason.
    pub failed: Vec<String>,
    /// The backups of which that state has only a part.
    pub unfinished_runs: Vec<Run>,
}

pub(crate) async fn rescue(
    access: &Access,
    options: &RescueOptions,
    note: &(dyn Fn(&str) + Sync),
    progress: Progress<'_>,
) -> Result<Rescued> {
    let old_access = access.resolve().await?;
    let old = Vault::open_without_journal(&old_access).await?;
    let new_access = Access { name: options.name.clone(), ..access.clone() };
    let begun_commit = begun_commit(&old, &new_access, options).await?;

    // The lock comes first, since the thief could go on deleting, and time could run out during the copy.
    if !undo::time(&old).await.is_locked {
        undo::set_locked(&old, access, true).await?;
        note("locked the old vault");
    }
    let undo_time = undo::time(&old).await;
    let past = open_state_to_copy(&old, &old_access, options, begun_commit, undo_time).await?;
    require_copyable(&past, begun_commit, &options.name).await?;

    note(&format!("copying the state after commit {} into the vault `{}`", past.commit(), options.name));
    note("use that vault only once this has finished; the same command continues after an interruption");
    let new = create(&old, &new_access, options, undo_time, note).await?;
    if begun_commit.is_none() {
        record_origin(&new, &old, past.commit()).await?;
    }
    let new = Arc::new(new);
    // The vaults are closed also if the copy fails, so that holders get their receipts.
    let copied = copy::copy_all(past.read_only(), &new, progress).await;
    if let Err(failure) = new.fit_daily_limit().await {
        note(&format!("cannot fit the new vault's daily limit to its rent: {failure}"));
    }
    past.close().await;
    new.close().await;
    let copied = copied?;
    runs::copy_schedules(past.read_only(), &new).await?;
    let mut unfinished_runs = past.runs(ALL_NAMES).await?;
    unfinished_runs.retain(|run| !run.is_finished);
    Ok(Rescued { commit: past.commit(), unfinished_runs, ..copied })
}

/// Opens the state that the owner has named, or else the one that an earlier rescue has begun to copy, or else the last
/// good one. A commit's number is taken as it is. Any other moment may go back to before a backup that was half done.
async fn open_state_to_copy(
    old: &Vault,
    old_access: &CredentialAccess,
    options: &RescueOptions,
    begun_commit: Option<u64>,
    undo_time: UndoTime,
) -> Result<PastVault> {
    match (options.moment, begun_commit) {
        (Some(moment @ Moment::Commit(_)), _) => PastVault::open(old_access, moment).await,
        (Some(moment), _) => PastVault::open_whole(old_access, moment, ALL_NAMES).await,
        (None, Some(commit)) => PastVault::open(old_access, Moment::Commit(commit)).await,
        (None, None) => {
            let moment = last_good_moment(old, undo_time).await?;
            PastVault::open_whole(old_access, moment, ALL_NAMES).await
        }
    }
}

/// Refuses a state that has no objects, or that is not the one which an earlier rescue has begun to copy.
async fn require_copyable(past: &PastVault, begun_commit: Option<u64>, new_name: &str) -> Result<()> {
    if let Some(commit) = begun_commit
        && commit != past.commit()
    {
        let why = format!("the vault `{new_name}` is a copy of the state after commit {commit}");
        return Err(Error::new(ErrorKind::Usage, why).hint("give another state a vault of its own"));
    }
    if past.read_only().index().totals().await?.objects == 0 {
        let why =
            format!("the vault had no objects after commit {}, so there is nothing to copy", past.commit());
        return Err(
            Error::new(ErrorKind::NotFound, why).hint("`iono storage log` shows the commits that --at takes")
        );
    }
    Ok(())
}

/// The commit whose state an earlier rescue has begun to copy. It refuses a vault that has anything else.
async fn begun_commit(old: &Vault, new_access: &Access, options: &RescueOptions) -> Result<Option<u64>> {
    let in_use = || {
        let why = format!("the vault `{}` is in use", options.name);
        Error::new(ErrorKind::Usage, why).hint("nothing was changed; choose a name that no vault has")
    };
    let Some(id) = new_access.find_fund().await? else {
        let Some(deposit) = &options.deposit else {
            return Err(Error::new(ErrorKind::Usage, "a new vault needs money: name --deposit"));
        };
        // A deposit that is no amount is refused before the old vault is locked.
        old.terms.get().fund.token.parse(deposit)?;
        return Ok(None);
    };
    if id == old.id {
        return Err(in_use());
    }
    let index = &new_access.find(id).await?.journal.index;
    match index.object(&ObjectName::internal(ORIGIN_KEY)).await? {
        Some(origin) if origin.headers.get(FUND_HEADER) == Some(&old.id.to_string()) => {
            Ok(origin.headers.get(COMMIT_HEADER).and_then(|commit| commit.parse().ok()))
        }
        None if index.totals().await?.objects == 0 => Ok(None),
        _ => Err(in_use()),
    }
}

/// The moment before the first large removal or overwrite, or the last commit if there was none.
async fn last_good_moment(old: &Vault, undo_time: UndoTime) -> Result<Moment> {
    let watch = damage::follow(old, undo_time).await?;
    let before_damage = watch.damages().first().map(|damage| damage.last_good_commit);
    Ok(Moment::Commit(before_damage.unwrap_or(watch.last_commit())))
}

/// Creates the new vault with the settings of the old one. It can be repeated.
async fn create(
    old: &Vault,
    new_access: &Access,
    options: &RescueOptions,
    undo_time: UndoTime,
    note: &(dyn Fn(&str) + Sync),
) -> Result<Vault> {
    let terms = old.terms.get();
    let descriptor = &terms.signed.descriptor;
    let indexer = terms.indexer.endpoint.clone();
    let standby = descriptor.standby.as_ref().map(|standby| standby.endpoint.clone());
    let daily_limit = match DailyLimit::of(&terms.fund) {
        DailyLimit::Automatic(_) => None,
        DailyLimit::Explicit(limit) => Some(terms.fund.token.amount(limit).plain()),
    };
    let settings = InitOptions {
        standby: Some(standby.filter(|standby| *standby != indexer)),
        indexer: Some(indexer),
        deposit: options.deposit.clone(),
        token: Some(terms.fund.token.id.to_string()),
        daily_limit,
        replicas: Some(descriptor.replicas),
        is_coded: descriptor.is_coded,
        max_price: Some(descriptor.ceiling.storage),
        max_traffic_price: Some(descriptor.ceiling.traffic),
    };
    let new = match Vault::open(new_access).await {
        // The owner may have created it with other settings, such as another indexer.
        Ok(existing) if existing.index().head().await?.number > 0 => existing,
        _ => setup::init(new_access, &settings, note).await?,
    };
    undo::set_days_if_new(&new, new_access, undo_time.days).await?;
    Ok(new)
}

async fn record_origin(new: &Vault, old: &Vault, commit: u64) -> Result<()> {
    let mut record = Object::empty(now());
    record.headers.insert(FUND_HEADER.to_owned(), old.id.to_string());
    record.headers.insert(COMMIT_HEADER.to_owned(), commit.to_string());
    new.commit(&[], &[Change::Put(ObjectName::internal(ORIGIN_KEY), record)]).await
}
