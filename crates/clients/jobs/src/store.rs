//! The jobs of a tenant: a folder for each, with its description and its journal.
//!
//! The *description* (`job.json`) says what the job is. The *journal* (`journal.jsonl`) records its leases and results as
//! they happen. The process that runs a job holds a lock on its folder, by which others see that it runs.

use std::collections::BTreeSet;
use std::fs::{DirBuilder, File, TryLockError};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use iono_client::images::is_own;
use iono_client::{Client, Error, ErrorContext as _, ErrorKind, Result};
use rand::seq::IndexedRandom as _;

use crate::description::Description;
use crate::job::{CANCEL_REQUEST, Job, LOGS};
use crate::journal::{Journal, State, TaskResult};
use crate::settings::JobSettings;
use crate::spec::JobSpec;
use crate::status::JobStatus;
use crate::summary::Summary;
use crate::{deadlines, gas_note, inputs, job_name, last_error, manifest, outputs, renewal};

/// The version of a job that its [`JobSpec`] describes in full.
/// A job is saved with the lowest version that has all its options, so that earlier releases can read it if possible.
const PLAIN_VERSION: u32 = 1;
/// The version of a job with settings, or for attested providers. Earlier releases refuse it, since they would ignore
/// these options.
pub(crate) const VERSION: u32 = 2;
/// The version of a job that renews. An earlier release would extend its lease with money that the renewals have.
const RENEWING_VERSION: u32 = 3;
const DESCRIPTION: &str = "job.json";
const JOURNAL: &str = "journal.jsonl";
/// How long the process that runs a job may take to close the leases.
const CANCEL_TIMEOUT: Duration = Duration::from_secs(300);
/// How long to wait for a job's lock, which a listing holds for a moment.
const LOCK_TIMEOUT: Duration = Duration::from_millis(500);
const LOCK_INTERVAL: Duration = Duration::from_millis(100);
/// Only the owner may enter a job's folder, since its variables may be secrets.
const FOLDER_MODE: u32 = 0o700;

/// A folder of jobs. Several processes may share it. Its methods take a job's name wherever they take an id.
#[derive(Debug, Clone)]
pub struct JobStore {
    root: PathBuf,
}

impl JobStore {
    /// The store in this folder, which is created with the first job.
    pub fn new(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }

    /// Checks and saves a job for the client's market and account. Nothing is rented yet.
    pub async fn create(&self, client: &Client, spec: JobSpec) -> Result<Job> {
        let job = self.create_with(client, spec, JobSettings::default()).await?;
        if let Err(refusal) = inputs::check(job.spec(), job.settings(), manifest::volume_bytes(job.spec())?) {
            job.remove()?;
            return Err(refusal);
        }
        Ok(job)
    }

    /// Does what [`create`](Self::create) does, for a job with further options. The inputs may be millions of files,
    /// so they are read only by the run, which checks them before its first order.
    pub async fn create_with(
        &self,
        client: &Client,
        mut spec: JobSpec,
        mut settings: JobSettings,
    ) -> Result<Job> {
        let id = format!("{:08x}", rand::random::<u32>());
        let folder =
            std::path::absolute(self.root.join(&id)).or_fail(ErrorKind::Setup, "cannot find the jobs")?;
        if let Some(name) = &settings.name {
            self.check_new_name(name)?;
        }
        if settings.renews {
            renewal::check_market(client).await?;
        }
        complete_and_check(client, &mut spec, &mut settings, &folder).await?;

        let tokens = client.tokens().await?;
        // A spending key spends only its own token.
        let token_of_key = client.chosen_spending_key().await?.map(|key| key.token().id.to_string());
        let token = client.pick_token(&tokens, spec.terms.token.as_deref().or(token_of_key.as_deref()))?;
        let book = &client.chain().book;
        let version = lowest_version(client, &spec, &settings);
        let mut description = Description {
            version,
            id,
            created: iono_time::unix_now(),
            chain_id: book.chain_id,
            order_book: book.order_book,
            account: client.address().await?,
            token: token.id,
            symbol: token.symbol.clone(),
            decimals: token.decimals,
            verified_tasks: choose_verified_tasks(&spec),
            attested_only: client.is_attested_only(),
            hold_seconds: deadlines::hold_seconds(
                settings.keep_seconds.unwrap_or(0),
                manifest::volume_bytes(&spec)?,
            ),
            is_from_elsewhere: false,
            first_run: 0,
            spec,
            settings,
        };
        // An order also pays for the time by which the job has to outlive its client.
        description.spec.terms.duration =
            deadlines::ordered_seconds(description.spec.terms.duration, description.reserve_seconds())?;
        self.save(&description)?;
        self.open(&description.id).await
    }

    /// Fails if this is the id or name of a job that would lose its outputs by a close of its lease.
    pub fn check_close(&self, id_or_name: &str) -> Result<()> {
        let Some(job) = self.status(id_or_name).ok().filter(JobStatus::is_active) else { return Ok(()) };
        let id = job.summary.job;
        let why = format!("{id_or_name} is a job, and a close deletes the outputs that are not fetched");
        Err(Error::new(ErrorKind::Usage, why)
            .hint(format!("`iono jobs stop {id}` fetches them first; `iono jobs cancel {id}` gives them up")))
    }

    /// A name may be used again once its job is over.
    fn check_new_name(&self, name: &str) -> Result<()> {
        job_name::check(name)?;
        let Some(job) = self.named(name).filter(JobStatus::is_active) else { return Ok(()) };
        let why = format!("job {} has the name {name}, and is not over", job.summary.job);
        Err(Error::new(ErrorKind::Usage, why)
            .hint(format!("choose another --name, or run `iono jobs fetch {name}` first")))
    }

    /// The description is written last, since a folder counts as a job once it has one. A journal that exists stays.
    pub(crate) fn save(&self, description: &Description) -> Result<()> {
        let folder = self.root.join(&description.id);
        let write = || -> std::io::Result<()> {
            DirBuilder::new().recursive(true).mode(FOLDER_MODE).create(&folder)?;
            if !folder.join(JOURNAL).exists() {
                Journal::open(&folder.join(JOURNAL))?;
            }
            iono_files::replace(
                &folder.join(DESCRIPTION),
                iono_files::OWNER_ONLY,
                &serde_json::to_vec(description)?,
            )
        };
        write().or_fail(ErrorKind::Setup, format_args!("cannot write {}", folder.display()))
    }

    /// Opens a job. Fails if another process runs it.
    pub async fn open(&self, id: &str) -> Result<Job> {
        self.open_within(id, LOCK_TIMEOUT).await
    }

    /// Stops the process that runs a job, if there is one, and then opens it.
    pub async fn take_over(&self, id: &str) -> Result<Job> {
        let request = self.folder(id)?.join(CANCEL_REQUEST);
        File::create(&request)
            .or_fail(ErrorKind::Setup, format_args!("cannot write {}", request.display()))?;
        self.open_within(id, CANCEL_TIMEOUT).await
    }

    async fn open_within(&self, id: &str, timeout: Duration) -> Result<Job> {
        let folder = self.folder(id)?;
        let start = Instant::now();
        let lock = loop {
            match try_lock(&folder, File::try_lock)? {
                Some(lock) => break lock,
                None if start.elapsed() < timeout => tokio::time::sleep(LOCK_INTERVAL).await,
                None => {
                    return Err(Error::new(ErrorKind::Usage, format!("another process runs job {id}"))
                        .hint(format!("`iono jobs cancel {id}` stops it")));
                }
            }
        };
        // A request to stop was meant for the earlier process, and must not stop this one.
        drop(std::fs::remove_file(folder.join(CANCEL_REQUEST)));
        let description = read_description(&folder)?;
        let path = folder.join(JOURNAL);
        let mut journal =
            Journal::open(&path).or_fail(ErrorKind::Setup, format_args!("cannot read {}", path.display()))?;
        journal.state.last_error = last_error::read(&folder);
        journal.state.gas_note = gas_note::read(&folder);
        Ok(Job::new(folder, description, journal, lock))
    }

    /// A job as its files tell; no chain is asked.
    pub fn summary(&self, id: &str) -> Result<Summary> {
        Ok(self.status(id)?.summary)
    }

    pub(crate) fn description(&self, id: &str) -> Result<Description> {
        read_description(&self.folder(id)?)
    }

    /// The [`summary`](Self::summary) with the job's name and deadline.
    pub fn status(&self, id: &str) -> Result<JobStatus> {
        let folder = self.folder(id)?;
        let is_running = try_lock(&folder, File::try_lock_shared)?.is_none();
        let description = read_description(&folder)?;
        let state = read_state(&folder)?;
        Ok(JobStatus::new(&description, &state, is_running))
    }

    /// The latest result of each task that has run, in their order.
    pub fn results(&self, id: &str) -> Result<Vec<TaskResult>> {
        let state = read_state(&self.folder(id)?)?;
        Ok(state.results.into_values().collect())
    }

    /// The file with the output of a task's latest attempt, if it wrote any.
    pub fn log_file(&self, id: &str, task: u32) -> Result<PathBuf> {
        Ok(self.logs_folder(id)?.join(format!("{task}.log")))
    }

    pub(crate) fn logs_folder(&self, id: &str) -> Result<PathBuf> {
        Ok(self.folder(id)?.join(LOGS))
    }

    /// All jobs, oldest first, after the errors of those that cannot be read.
    pub fn list(&self) -> Vec<Result<Summary>> {
        self.statuses().into_iter().map(|job| Ok(job?.summary)).collect()
    }

    /// The [`list`](Self::list) with the jobs' names and deadlines.
    pub fn statuses(&self) -> Vec<Result<JobStatus>> {
        let Ok(entries) = self.root.read_dir() else { return Vec::new() };
        let mut jobs = Vec::new();
        for entry in entries.flatten() {
            if let Some(id) = entry.file_name().to_str()
                && self.folder_of_id(id).is_some()
            {
                jobs.push(self.status(id));
            }
        }
        jobs.sort_by_key(|job| job.as_ref().ok().map(|job| job.summary.created));
        jobs
    }

    /// The folder of a job that exists.
    fn folder(&self, id_or_name: &str) -> Result<PathBuf> {
        let by_name = || self.folder_of_id(&self.named(id_or_name)?.summary.job);
        self.folder_of_id(id_or_name).or_else(by_name).ok_or_else(|| {
            Error::new(ErrorKind::NotFound, format!("there is no job {id_or_name}"))
                .hint("`iono jobs` lists yours")
        })
    }

    fn folder_of_id(&self, id: &str) -> Option<PathBuf> {
        let folder = self.root.join(id.to_ascii_lowercase());
        (job_name::is_id(id) && folder.join(DESCRIPTION).is_file()).then_some(folder)
    }

    /// Of several jobs with one name, this is the one that is not over, or else the newest.
    fn named(&self, name: &str) -> Option<JobStatus> {
        job_name::check(name).ok()?;
        let oldest_first = self.statuses().into_iter().flatten().filter(|job| job.is_called(name));
        // Of equal items, `max_by_key` returns the last.
        oldest_first.max_by_key(JobStatus::is_active)
    }
}

/// Fills in what a new job leaves to the market and to its folder, such as the digest of its image. Refuses what would
/// fail only after a lease is paid.
async fn complete_and_check(
    client: &Client,
    spec: &mut JobSpec,
    settings: &mut JobSettings,
    folder: &Path,
) -> Result<()> {
    if settings.is_unattended() {
        // Nobody may be there to close the lease when the command ends. So it ends by itself, if the market can do that.
        spec.runs_once = client.has_completion().await?;
    }
    deadlines::check(spec, settings)?;
    spec.place_buckets(folder);
    settings.named_image.get_or_insert_with(|| spec.image.clone());
    crate::image::settle(client, spec, settings).await?;
    spec.check()?;
    outputs::check(spec)?;
    if let Some(checkpoint) = &settings.checkpoint {
        checkpoint.check(spec, manifest::volume_bytes(spec)?)?;
    }
    Ok(())
}

/// The lowest version of the files' format that has all of a job's options.
fn lowest_version(client: &Client, spec: &JobSpec, settings: &JobSettings) -> u32 {
    if settings.renews {
        return RENEWING_VERSION;
    }
    // Every new job has a `named_image`, so that does not count as an option.
    let default_settings =
        JobSettings { named_image: settings.named_image.clone(), ..JobSettings::default() };
    let has_settings = *settings != default_settings;
    let uploads_image = is_own(&spec.image);
    if has_settings || uploads_image || client.is_attested_only() { VERSION } else { PLAIN_VERSION }
}

/// Draws the tasks that another provider repeats. Their number is rounded up.
fn choose_verified_tasks(spec: &JobSpec) -> BTreeSet<u32> {
    let Some(array) = &spec.array else { return BTreeSet::new() };
    let tasks: Vec<u32> = array.tasks.tasks().iter().copied().collect();
    let count = (tasks.len() * usize::from(array.verify_percent)).div_ceil(100);
    tasks.sample(&mut rand::rng(), count).copied().collect()
}

fn read_state(folder: &Path) -> Result<State> {
    let path = folder.join(JOURNAL);
    let (state, _) =
        State::read(&path).or_fail(ErrorKind::Setup, format_args!("cannot read {}", path.display()))?;
    Ok(State { last_error: last_error::read(folder), gas_note: gas_note::read(folder), ..state })
}

/// Locks a job's folder until the returned file is dropped. `None` while another process has the lock.
fn try_lock(folder: &Path, lock: fn(&File) -> Result<(), TryLockError>) -> Result<Option<File>> {
    let locked = File::open(folder).and_then(|file| match lock(&file) {
        Ok(()) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(error),
    });
    locked.or_fail(ErrorKind::Setup, format_args!("cannot lock {}", folder.display()))
}

fn read_description(folder: &Path) -> Result<Description> {
    let path = folder.join(DESCRIPTION);
    let bytes =
        std::fs::read(&path).or_fail(ErrorKind::Setup, format_args!("cannot read {}", path.display()))?;
    // The parser's message may quote a secret.
    let refused = |why: &str| Error::new(ErrorKind::Setup, format!("{} {why}", path.display()));
    let document: serde_json::Value = serde_json::from_slice(&bytes).map_err(|_| refused("is damaged"))?;
    if document["version"].as_u64() > Some(RENEWING_VERSION.into()) {
        return Err(refused("is from a later version of iono"));
    }
    serde_json::from_value(document).map_err(|_| refused("is damaged"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::JobState;

    fn store(description: &str) -> (tempfile::TempDir, JobStore) {
        let dir = tempfile::tempdir().unwrap();
        let folder = dir.path().join("0a1b2c3d");
        std::fs::create_dir(&folder).unwrap();
        std::fs::write(folder.join(DESCRIPTION), description).unwrap();
        std::fs::write(folder.join(JOURNAL), include_str!("../tests/job-1/journal.jsonl")).unwrap();
        let store = JobStore::new(dir.path());
        (dir, store)
    }

    #[tokio::test]
    async fn a_job_of_version_1_opens_in_one_process_at_a_time() {
        let (_dir, store) = store(include_str!("../tests/job-1/job.json"));
        let summary = store.list().remove(0).unwrap();
        assert_eq!((summary.state, summary.tasks, summary.done), (JobState::Detached, 3, 1));
        assert_eq!(summary.cost.to_string(), "0.06 DUSD");
        let _job = store.open("0A1B2C3D").await.unwrap();
        assert_eq!(store.summary("0a1b2c3d").unwrap().state, JobState::Running);
        assert!(store.open("0a1b2c3d").await.err().unwrap().message.contains("another process"));
        assert_eq!(store.summary("../0a1b2c3d").unwrap_err().kind, ErrorKind::NotFound);
    }

    #[tokio::test]
    async fn a_name_means_the_job_that_is_not_over_or_else_the_newest() {
        let (_dir, store) = store(include_str!("../tests/job-1/job.json"));
        let mut job = store.description("0a1b2c3d").unwrap();
        for (id, name) in
            [("0a1b2c3d", "train"), ("00000003", "train"), ("00000002", "test"), ("00000001", "test")]
        {
            job.id = id.to_owned();
            job.settings.name = Some(name.to_owned());
            job.created += 1;
            store.save(&job).unwrap();
        }
        assert_eq!(store.summary("train").unwrap().job, "0a1b2c3d");
        assert_eq!(store.open("test").await.unwrap().id(), "00000001");
        assert!(store.check_new_name("train").unwrap_err().message.contains("0a1b2c3d"));
        store.check_new_name("test").unwrap();
    }

    #[test]
    fn a_summary_has_the_image_as_it_was_named() {
        let (_dir, store) = store(include_str!("../tests/job-1/job.json"));
        let mut job = store.description("0a1b2c3d").unwrap();
        job.settings.named_image = Some("app:1".to_owned());
        job.spec.image = "app:1@sha256:ab".to_owned();
        store.save(&job).unwrap();
        let status = store.status("0a1b2c3d").unwrap();
        assert_eq!(status.summary.image, "app:1");
        assert_eq!(status.resolved_image, "app:1@sha256:ab");
    }

    #[tokio::test]
    async fn the_advice_against_a_removal_begins_with_the_outputs() {
        let (_dir, store) = store(include_str!("../tests/job-1/job.json"));
        let hint = store.open("0a1b2c3d").await.unwrap().remove().unwrap_err().hint.unwrap();
        assert!(hint.starts_with("`iono jobs fetch 0a1b2c3d`"), "{hint}");
    }

    #[tokio::test]
    async fn the_error_of_a_run_and_an_estimated_cost_are_known_in_any_process() {
        let (_dir, store) = store(include_str!("../tests/job-1/job.json"));
        let job = store.open("0a1b2c3d").await.unwrap();
        let open: Vec<usize> = job.state().open_rentals().map(|rental| rental.index).collect();
        for index in open {
            job.update_rental(index, |rental| rental.is_estimated = true).unwrap();
            job.update_rental(index, |rental| rental.is_closed = true).unwrap();
        }
        for (kind, state) in [(ErrorKind::Manifest, JobState::Failed), (ErrorKind::Funds, JobState::Stopped)]
        {
            job.set_last_error(Some(Error::new(kind, "why").hint("what to do")));
            assert_eq!(job.summary().state, state);
        }
        drop(job);
        let status = store.status("0a1b2c3d").unwrap();
        assert!(status.is_cost_estimated && status.needs_refresh());
        assert_eq!(status.error, Some(Error::new(ErrorKind::Funds, "why").hint("what to do")));
    }

    #[test]
    fn other_files_are_named_and_not_quoted() {
        for (text, cause) in
            [(r#"{"version":4}"#, "later version"), (r#"{"version":"secret"}"#, "damaged"), ("", "damaged")]
        {
            let message = store(text).1.list().remove(0).unwrap_err().message;
            assert!(message.contains(cause) && !message.contains("secret"), "{message}");
        }
    }
}
