//! Reports how far a transfer has come.

use std::sync::atomic::{AtomicU64, Ordering};

/// Gets the bytes that are done, and all bytes.
pub type Progress<'a> = &'a (dyn Fn(u64, u64) + Sync);

/// Adds up the bytes of a transfer, whose files may run at the same time.
pub(crate) struct ProgressCounter<'a> {
    report: Progress<'a>,
    done_bytes: AtomicU64,
    total_bytes: u64,
}

impl<'a> ProgressCounter<'a> {
    pub(crate) fn new(report: Progress<'a>, total_bytes: u64) -> Self {
        Self { report, done_bytes: AtomicU64::new(0), total_bytes }
    }

    pub(crate) fn add(&self, bytes: u64) {
        let before = self.done_bytes.fetch_add(bytes, Ordering::Relaxed);
        (self.report)(before + bytes, self.total_bytes);
    }
}
