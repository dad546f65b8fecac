//! Files of random bytes, and the time that rclone takes to copy them.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Result;
use iono_e2e::workload::local;
use tempfile::TempDir;

use super::bucket::Bucket;
use crate::stats::ended_children_cpu_time;

/// What one call of rclone took.
pub(super) struct Timing {
    pub(super) elapsed: Duration,
    pub(super) rclone_cpu: Duration,
}

/// The files of one run. Each run needs new ones, since Garage stores equal blocks once.
pub(super) struct Sample {
    dir: TempDir,
    /// The name of their folder in a bucket.
    name: String,
}

impl Sample {
    pub(super) fn create(parent: &Path, name: String, files: u64, file_bytes: u64) -> Result<Self> {
        let dir = tempfile::tempdir_in(parent)?;
        let sent = dir.path().join("sent");
        fs::create_dir(&sent)?;
        let random = File::open("/dev/urandom")?;
        for number in 0..files {
            let mut file = File::create(sent.join(number.to_string()))?;
            io::copy(&mut (&random).take(file_bytes), &mut file)?;
        }
        Ok(Self { dir, name })
    }

    /// Times an upload.
    pub(super) async fn put(&self, bucket: &Bucket) -> Result<Timing> {
        self.copy(bucket, &["sent", &bucket.path(&self.name)]).await
    }

    /// Times a download with these options of rclone, and fails if it differs from the upload.
    pub(super) async fn get(&self, bucket: &Bucket, options: &[&str]) -> Result<Timing> {
        let remote = bucket.path(&self.name);
        let timing = self.copy(bucket, &[options, &[&remote, "back"]].concat()).await?;
        local(self.dir.path(), "diff -rq sent back && rm -r back").await?;
        Ok(timing)
    }

    async fn copy(&self, bucket: &Bucket, args: &[&str]) -> Result<Timing> {
        let args = [&["copy", "--no-check-dest", "--transfers", "16"], args].concat();
        // What an earlier copy has left to write must not slow this one.
        local(self.dir.path(), "sync").await?;
        let cpu_before = ended_children_cpu_time()?;
        let start = Instant::now();
        bucket.rclone(self.dir.path(), &args).await?;
        Ok(Timing { elapsed: start.elapsed(), rclone_cpu: ended_children_cpu_time()? - cpu_before })
    }
}
