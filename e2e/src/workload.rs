//! A lease of one service, `app`, whose keys a test writes itself.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use tokio::process::Command;

use crate::cli::{number, text};
use crate::{Iono, examples};

/// Gives the service a URL for port 8080.
pub const EXPOSED: &str = "expose: [{port: 8080, as: 80, to: [{global: true}]}]";

/// What the manifest says.
#[derive(Debug, Clone)]
pub struct Spec {
    /// The image.
    pub image: &'static str,
    /// The script of `/bin/sh`.
    pub script: String,
    /// More keys of the service, one a line.
    pub keys: Vec<String>,
    /// `provider` or `fizz`.
    pub mode: &'static str,
    /// Cores, memory and writable layer.
    pub size: [&'static str; 3],
    /// The size of a persistent volume at `/data`.
    pub volume: Option<&'static str>,
}

impl Spec {
    /// A small busybox service.
    #[must_use]
    pub fn new(script: &str, keys: &[&str]) -> Self {
        let (script, keys) = (script.to_owned(), keys.iter().map(|key| (*key).to_owned()).collect());
        Self {
            image: examples::HELLO_IMAGE,
            script,
            keys,
            mode: "provider",
            size: ["0.5", "128Mi", "128Mi"],
            volume: None,
        }
    }

    /// Writes the manifest to a new file in a folder.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn write(&self, folder: &Path) -> Result<String> {
        let Self { image, mode, size: [cpu, memory, disk], .. } = self;
        let mount = self.volume.map(|_| "params: {storage: {data: {mount: /data}}}".to_owned());
        let keys = self.keys.iter().cloned().chain(mount).collect::<Vec<_>>().join("\n    ");
        let volume = self
            .volume
            .map(|size| format!(", {{name: data, size: {size}, attributes: {{persistent: true}}}}"));
        let (volume, script) = (volume.unwrap_or_default(), serde_json::Value::from(self.script.as_str()));
        // A provider pays the gas of a light node's lease from its own share of the rent, so that lease costs more.
        let max_rate = if *mode == "fizz" { 5 } else { 1 };
        let manifest = format!(
            r#"version: "1.0"
services:
  app:
    image: {image}
    pull_policy: IfNotPresent
    command: [/bin/sh, -c, {script}]
    {keys}
profiles:
  mode: {mode}
  duration: 1h
  compute:
    app:
      resources: {{cpu: {{units: {cpu}}}, memory: {{size: {memory}}}, storage: [{{size: {disk}}}{volume}]}}
  placement:
    anywhere: {{pricing: {{app: {{token: USD, amount: {max_rate}}}}}}}
deployment:
  app: {{anywhere: {{profile: app, count: 1}}}}
"#
        );
        let path = folder.join(format!("workload-{:x}.yaml", rand::random::<u64>()));
        std::fs::write(&path, manifest)?;
        Ok(path.display().to_string())
    }
}

/// A running lease.
pub struct Workload {
    /// Its tenant.
    pub tenant: Iono,
    /// Its number.
    pub lease: u64,
    /// Its number as an argument.
    pub id: String,
    /// Its URL, if it has one.
    pub url: String,
}

impl Workload {
    /// Deploys it.
    ///
    /// # Errors
    /// With the command's output.
    pub async fn deploy(tenant: &Iono, spec: &Spec) -> Result<Self> {
        let deployed = tenant.json(&["deploy", &spec.write(tenant.home())?, "--token", "1"]).await?;
        let (lease, url) = (number(&deployed, "/lease")?, text(&deployed, "/urls/0").unwrap_or_default());
        Ok(Self { tenant: tenant.clone(), lease, id: lease.to_string(), url })
    }

    /// The output of a script in the service.
    ///
    /// # Errors
    /// If it fails.
    pub async fn run(&self, script: &str) -> Result<String> {
        output(self.tenant.command(&["shell", &self.id, "--", "/bin/sh", "-c", script])).await
    }

    /// A path of the service, as `iono cp` takes it.
    #[must_use]
    pub fn path(&self, path: &str) -> String {
        format!("{}:app:{path}", self.id)
    }

    /// Runs `iono ssh --config` for a user whose home is the tenant's, and gives that user's configuration.
    ///
    /// # Errors
    /// If it fails.
    pub async fn ssh_config(&self) -> Result<PathBuf> {
        let mut command = self.tenant.command(&["ssh", &self.id, "--config"]);
        command.env("HOME", self.tenant.home());
        output(command).await.map(|_| self.tenant.home().join(".ssh/config"))
    }
}

/// What a command prints, without the last line end.
///
/// # Errors
/// With all its output, if it fails.
pub async fn output(mut command: Command) -> Result<String> {
    let output = command.kill_on_drop(true).output().await?;
    let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    ensure!(
        output.status.success(),
        "{:?} ended with {}:\n{stdout}{stderr}",
        command.as_std(),
        output.status
    );
    Ok(stdout.trim_end().to_owned())
}

/// The output of a script on this machine, in a folder.
///
/// # Errors
/// As [`output`].
pub async fn local(folder: &Path, script: &str) -> Result<String> {
    let mut command = Command::new("bash");
    command.args(["-euo", "pipefail", "-c", script]).current_dir(folder).stdin(std::process::Stdio::null());
    output(command).await
}
