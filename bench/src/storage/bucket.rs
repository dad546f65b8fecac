//! A bucket of an S3 server on this machine, used by rclone with the same settings for each server.

use std::path::Path;
use std::process::Stdio;

use anyhow::{Context as _, Result, ensure};
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;

use super::programs::{output, program};

pub(super) const BUCKET: &str = "bench";
pub(super) const REGION: &str = "us-east-1";

pub(super) struct Bucket {
    url: String,
    access_key: String,
    secret_key: String,
}

impl Bucket {
    pub(super) async fn create(url: &str, access_key: &str, secret_key: &str) -> Result<Self> {
        let [url, access_key, secret_key] = [url, access_key, secret_key].map(str::to_owned);
        let bucket = Self { url, access_key, secret_key };
        bucket.rclone(Path::new("."), &["mkdir", &format!("s3:{BUCKET}")]).await?;
        Ok(bucket)
    }

    /// Runs in `dir`. The server is the remote `s3`.
    pub(super) async fn rclone(&self, dir: &Path, args: &[&str]) -> Result<()> {
        let settings = [
            ("TYPE", "s3"),
            ("PROVIDER", "Other"),
            ("REGION", REGION),
            ("ENDPOINT", &self.url),
            ("ACCESS_KEY_ID", &self.access_key),
            ("SECRET_ACCESS_KEY", &self.secret_key),
        ];
        let mut rclone = Command::new(program("rclone")?);
        rclone.env_clear().envs(settings.map(|(name, value)| (format!("RCLONE_CONFIG_S3_{name}"), value)));
        output(rclone.args(["--config", ""]).args(args).current_dir(dir)).await.map(drop)
    }

    /// Seconds for a page of `keys` objects after a key. By curl, since rclone needs longer than that to start.
    pub(super) async fn list(&self, after: &str, keys: u64) -> Result<f64> {
        let after = after.replace('/', "%2F");
        let url = format!("{}/{BUCKET}?list-type=2&max-keys={keys}&start-after={after}", self.url);
        let mut curl = Command::new("curl")
            .args(["-qsS", "--noproxy", "*", "--config", "-", "-w", "\n%{time_total}", &url])
            .args([
                "--aws-sigv4",
                &format!("aws:amz:{REGION}:s3"),
                "-H",
                "x-amz-content-sha256: UNSIGNED-PAYLOAD",
            ])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let user = format!("user = \"{}:{}\"", self.access_key, self.secret_key);
        curl.stdin.take().context("no stdin")?.write_all(user.as_bytes()).await?;
        let printed = String::from_utf8(curl.wait_with_output().await?.stdout)?;
        let (page, seconds) = printed.rsplit_once('\n').context("curl printed no time")?;
        ensure!(page.matches("<Key>").count() as u64 == keys, "a page has not {keys} objects: {page}");
        Ok(seconds.parse()?)
    }
}
