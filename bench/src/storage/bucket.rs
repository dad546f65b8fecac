//! A bucket of an S3 server on this machine, used by rclone with the same settings for each server.

use std::path::{Path, PathBuf};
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
    encryption: Option<Encryption>,
}

/// What rclone needs to encrypt objects, and to send them over TLS.
struct Encryption {
    certificate: PathBuf,
    obscured_password: String,
}

impl Bucket {
    pub(super) async fn create(url: &str, access_key: &str, secret_key: &str) -> Result<Self> {
        let [url, access_key, secret_key] = [url, access_key, secret_key].map(str::to_owned);
        let bucket = Self { url, access_key, secret_key, encryption: None };
        bucket.rclone(Path::new("."), &["mkdir", &format!("s3:{BUCKET}")]).await?;
        Ok(bucket)
    }

    /// The same bucket through `rclone crypt`, and through a port with TLS.
    pub(super) async fn encrypted(&self, tls_port: u16, certificate: &Path) -> Result<Self> {
        let obscured_password =
            output(Command::new(program("rclone")?).args(["obscure", "no secret"])).await?;
        Ok(Self {
            url: format!("https://127.0.0.1:{tls_port}"),
            access_key: self.access_key.clone(),
            secret_key: self.secret_key.clone(),
            encryption: Some(Encryption { certificate: certificate.to_owned(), obscured_password }),
        })
    }

    /// What rclone calls an object or a folder of this bucket.
    pub(super) fn path(&self, key: &str) -> String {
        match self.encryption {
            Some(_) => format!("crypt:{key}"),
            None => format!("s3:{BUCKET}/{key}"),
        }
    }

    /// Runs in `dir`.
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
        if let Some(encryption) = &self.encryption {
            rclone.env("RCLONE_CONFIG_CRYPT_TYPE", "crypt");
            rclone.env("RCLONE_CONFIG_CRYPT_REMOTE", format!("s3:{BUCKET}"));
            rclone.env("RCLONE_CONFIG_CRYPT_PASSWORD", &encryption.obscured_password);
            rclone.arg("--ca-cert").arg(&encryption.certificate);
        }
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
