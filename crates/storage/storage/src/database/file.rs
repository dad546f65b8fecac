//! Keeps a process on the one file that it has opened, whatever becomes of that file's name.
//!
//! A recovery or a user may delete the cache while a server runs, and the next command makes a new file. A pool with
//! connections to both would write a commit to one and miss it in the other. So a process opens all its connections at
//! once and keeps them. If its file is deleted, it goes on with it, as if it ran on another machine.

use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use sqlx::SqlitePool;

/// What SQLite appends to a database's name for each of its files. The database comes first, since it is incomplete
/// without its log.
const SUFFIXES: [&str; 3] = ["", "-wal", "-shm"];

/// A database's name, which no other process opens or deletes while this value lives.
pub(super) struct LockedPath {
    path: PathBuf,
    _lock: File,
}

/// Tells a file from a later one of the same name.
#[derive(Clone, Copy, PartialEq, Eq)]
struct FileId {
    device: u64,
    inode: u64,
}

impl FileId {
    /// Identifies the file at a path. It must not open the file, since closing it would release all locks that SQLite
    /// has in this process.
    fn at(path: &Path) -> io::Result<Self> {
        let metadata = path.metadata()?;
        Ok(Self { device: metadata.dev(), inode: metadata.ino() })
    }
}

impl LockedPath {
    pub(super) async fn wait_for(path: &Path) -> io::Result<Self> {
        let lock = File::create(path.with_extension("lock"))?;
        let lock = tokio::task::spawn_blocking(move || lock.lock().map(|()| lock)).await??;
        Ok(Self { path: path.to_owned(), _lock: lock })
    }

    pub(super) fn delete(&self) -> io::Result<()> {
        for suffix in SUFFIXES {
            let mut name = self.path.clone().into_os_string();
            name.push(suffix);
            if let Err(error) = std::fs::remove_file(name)
                && error.kind() != io::ErrorKind::NotFound
            {
                return Err(error);
            }
        }
        Ok(())
    }

    /// A process may still use the log of a deleted database, so a new database must not take that log over.
    pub(super) fn delete_orphaned_log(&self) -> io::Result<()> {
        if self.path.try_exists()? { Ok(()) } else { self.delete() }
    }

    /// Replaces a pool by one with the same settings, whose connections are all to the present file.
    pub(super) async fn pin(&self, unpinned: SqlitePool) -> sqlx::Result<SqlitePool> {
        let path = self.path.clone();
        let pinned_file = FileId::at(&path)?;
        let options = unpinned.options().clone().idle_timeout(None).max_lifetime(None);
        let options = options.after_connect(move |connection, _| {
            let path = path.clone();
            Box::pin(async move {
                // SQLite opens the log only at the first read.
                sqlx::query("PRAGMA user_version").execute(connection).await?;
                if FileId::at(&path)? != pinned_file {
                    return Err(sqlx::Error::Io(io::Error::other("the cache was replaced")));
                }
                Ok(())
            })
        });
        let pool = options.connect_lazy_with(unpinned.connect_options().as_ref().clone());
        // Each connection is held, so that the pool has to open another.
        let mut connections = Vec::new();
        for _ in 0..pool.options().get_max_connections() {
            connections.push(pool.acquire().await?);
        }
        unpinned.close().await;
        Ok(pool)
    }
}
