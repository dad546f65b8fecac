//! What uploads and downloads share: the connection, progress, and further attempts after an interruption.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt as _;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use iono_error::Result;
use iono_lease_api::{ClientError, Hosting};

use crate::event::Event;
use crate::lease::Lease;
use crate::remote::{self, Permission, RemoteLease};

/// Size of the pieces in which files are read and written.
pub(super) const PIECE_BYTES: usize = 256 << 10;
/// Attempts in a row that get no further. Their pauses add up to about a minute.
const MAX_FAILURES: u32 = 9;
const FIRST_PAUSE: Duration = Duration::from_millis(125);
const REPORT_INTERVAL: Duration = Duration::from_millis(200);

/// The bytes of the files that have been copied.
#[derive(Debug, Clone, Default)]
pub(super) struct Position(Arc<AtomicU64>);

impl Position {
    pub(super) fn get(&self) -> u64 {
        self.0.load(Relaxed)
    }

    pub(super) fn set(&self, bytes: u64) {
        self.0.store(bytes, Relaxed);
    }

    pub(super) fn add(&self, bytes: u64) {
        self.0.fetch_add(bytes, Relaxed);
    }
}

pub(super) struct Transfer<'a> {
    pub(super) lease: &'a Lease,
    pub(super) remote: RemoteLease,
    /// Whether the provider continues interrupted copies.
    pub(super) is_resumable: bool,
    /// Whether the provider has a store of blobs.
    pub(super) has_cache: bool,
    pub(super) position: Position,
    total: Option<u64>,
    /// The highest position at which an attempt has failed.
    furthest: u64,
    /// The failures since the copy last got further.
    failures: u32,
}

impl<'a> Transfer<'a> {
    pub(super) async fn start(lease: &'a Lease, total: Option<u64>) -> Result<Self> {
        let remote = lease.connect(Permission::Write).await?;
        let hosting = remote.hosting().await?;
        Ok(Self {
            lease,
            remote,
            is_resumable: hosting.has(Hosting::RESUMABLE_COPIES),
            has_cache: hosting.has(Hosting::BLOBS),
            position: Position::default(),
            total,
            furthest: 0,
            failures: 0,
        })
    }

    /// Reports the position while an attempt runs.
    pub(super) async fn report<T>(&self, attempt: impl Future<Output = T>) -> T {
        let mut attempt = std::pin::pin!(attempt);
        loop {
            if let Ok(result) = tokio::time::timeout(REPORT_INTERVAL, &mut attempt).await {
                return result;
            }
            self.lease.client.emit(Event::Copying { bytes: self.position.get(), total: self.total });
        }
    }

    /// Waits for the next attempt, or fails with the error if another one would not help.
    pub(super) async fn retry(&mut self, doing: &str, error: ClientError) -> Result<()> {
        if !error.is_transient() {
            return Err(remote::failure(doing, error));
        }
        if self.position.get() > self.furthest {
            (self.furthest, self.failures) = (self.position.get(), 0);
        }
        if self.failures == MAX_FAILURES {
            return Err(
                remote::failure(doing, error).hint("run the same command again: it continues the copy")
            );
        }
        if self.failures == 0 {
            self.lease.client.emit(Event::Reconnecting);
        }
        tokio::time::sleep(FIRST_PAUSE * (1 << self.failures)).await;
        self.failures += 1;
        // The certificate may have expired during a long copy.
        if let Ok(remote) = self.lease.connect(Permission::Write).await {
            self.remote = remote;
        }
        Ok(())
    }
}

/// Changes whenever a file's content may have.
pub(super) fn content_id(file: &Metadata) -> String {
    let times =
        [file.mtime(), file.mtime_nsec(), file.ctime(), file.ctime_nsec()].map(|time| time.to_string());
    format!("{}-{}-{}", file.ino(), file.len(), times.join("-"))
}
