//! A running `iono storage serve`.

use std::process::{ExitStatus, Stdio};

use anyhow::{Context as _, Result, ensure};
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};

use crate::Iono;
use crate::cli::text;
use crate::network::READY_TIMEOUT;

/// It is killed when it is dropped.
pub struct S3Server {
    /// The endpoint.
    pub url: String,
    /// For the region `us-east-1`.
    pub access_key: String,
    /// Its secret.
    pub secret_key: String,
    child: Child,
}

impl S3Server {
    /// Serves the owner's vault on a free port.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn start(owner: &Iono) -> Result<Self> {
        Self::of_vault(owner, "default").await
    }

    /// Serves the owner's vault of this name on a free port.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn of_vault(owner: &Iono, vault: &str) -> Result<Self> {
        Self::with_options(owner, &["--vault", vault]).await
    }

    /// Runs `iono storage serve` with these options, on a free port.
    ///
    /// # Errors
    /// When it does not start.
    pub async fn with_options(owner: &Iono, options: &[&str]) -> Result<Self> {
        let mut command = owner.command(&[&["storage", "serve", "--port", "0", "--json"], options].concat());
        let mut child = command.stdout(Stdio::piped()).spawn()?;
        let mut lines = BufReader::new(child.stdout.take().context("no stdout")?).lines();
        let line = tokio::time::timeout(READY_TIMEOUT, lines.next_line()).await??.unwrap_or_default();
        let settings = serde_json::from_str(&line).context("iono storage serve has not started")?;
        let [url, access_key, secret_key] =
            ["/url", "/access_key", "/secret_key"].map(|name| text(&settings, name));
        Ok(Self { url: url?, access_key: access_key?, secret_key: secret_key?, child })
    }

    /// Of its process, while it runs.
    #[must_use]
    pub fn pid(&self) -> Option<u32> {
        self.child.id()
    }

    /// With SIGKILL.
    pub async fn kill(&mut self) {
        // It may have died already.
        let _ = self.child.kill().await;
    }

    /// With SIGTERM.
    ///
    /// # Errors
    /// When it does not end.
    pub async fn terminate(&mut self) -> Result<ExitStatus> {
        let pid = self.pid().context("it has ended")?.to_string();
        ensure!(Command::new("sh").args(["-c", "kill $0", &pid]).status().await?.success());
        Ok(tokio::time::timeout(READY_TIMEOUT, self.child.wait()).await??)
    }
}
