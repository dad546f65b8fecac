//! Where a task's output goes: into a file, and without an array also to the observer.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::{Path, PathBuf};

use sha2::{Digest as _, Sha256};

use crate::context::Context;
use crate::event::Stream;
use crate::journal::Attempt;

/// Most bytes of a task's file.
const MAX_FILE_BYTES: usize = 16 << 20;

pub(crate) struct TaskLog<'a> {
    context: &'a Context,
    path: PathBuf,
    first_rank: u32,
    file: Option<File>,
    written: usize,
    /// The bytes that have come, by rank and stream.
    offsets: BTreeMap<(u32, Stream), u64>,
    /// Of the leader's standard output.
    pub(crate) hash: Sha256,
}

/// The file of an attempt. It exists only if the task wrote something.
pub(crate) fn path(context: &Context, attempt: Attempt) -> PathBuf {
    context.job.logs().join(format!("{}{}.log", attempt.task, if attempt.is_check { ".check" } else { "" }))
}

impl<'a> TaskLog<'a> {
    pub(crate) fn new(context: &'a Context, attempt: Attempt) -> Self {
        let path = path(context, attempt);
        drop(std::fs::remove_file(&path));
        Self {
            context,
            path,
            first_rank: context.spec().first_rank(attempt.task),
            file: None,
            written: 0,
            offsets: BTreeMap::new(),
            hash: Sha256::new(),
        }
    }

    pub(crate) fn offset(&self, rank: u32, stream: Stream) -> u64 {
        self.offsets.get(&(rank, stream)).copied().unwrap_or(0)
    }

    /// Adds what has not come yet from a copy of a node's log.
    pub(crate) fn complete(&mut self, rank: u32, stream: Stream, path: &Path) -> io::Result<()> {
        let (mut file, mut piece) = (File::open(path)?, vec![0; 64 << 10]);
        file.seek(SeekFrom::Start(self.offset(rank, stream)))?;
        loop {
            match file.read(&mut piece)? {
                0 => return Ok(()),
                count => self.write(rank, stream, &piece[..count]),
            }
        }
    }

    /// A log that cannot be written does not fail its task.
    pub(crate) fn write(&mut self, rank: u32, stream: Stream, bytes: &[u8]) {
        if bytes.is_empty() {
            return;
        }
        *self.offsets.entry((rank, stream)).or_default() += bytes.len() as u64;
        if (rank, stream) == (0, Stream::Stdout) {
            self.hash.update(bytes);
        }
        if self.context.spec().array.is_none() {
            self.context.options.observer.output(self.first_rank + rank, stream, bytes);
        }
        if self.written == 0 {
            self.file =
                std::fs::create_dir_all(self.context.job.logs()).and_then(|()| File::create(&self.path)).ok();
        }
        let kept = &bytes[..bytes.len().min(MAX_FILE_BYTES - self.written)];
        self.written += kept.len();
        drop(self.file.as_mut().map(|file| file.write_all(kept)));
    }
}
