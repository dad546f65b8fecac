//! A temporary Postgres server, from Debian's binaries.

use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use tempfile::TempDir;

use crate::free_port;

/// A running server with one empty database; it is stopped and deleted when this is dropped.
pub struct Postgres {
    bin: PathBuf,
    dir: TempDir,
    pub(crate) port: u16,
}

impl Postgres {
    /// Creates and starts a server, which takes about two seconds.
    ///
    /// # Errors
    /// When Debian's `postgresql` is not installed or does not start.
    pub fn start() -> Result<Self> {
        let bin = binaries()?;
        let dir = tempfile::Builder::new().prefix("iono-postgres-").tempdir()?;
        if is_root() {
            std::os::unix::fs::chown(dir.path(), Some(user_id("postgres")?), None)?;
        }
        let server = Self { bin, dir, port: free_port()? };
        let data = server.data();
        server.run(
            "initdb",
            &["-D", &data, "-U", "iono", "-A", "trust", "-N", "--no-instructions", "-E", "UTF8"],
        )?;
        let options = format!(
            "-p {} -k {} -c listen_addresses=127.0.0.1 -c fsync=off -c full_page_writes=off",
            server.port,
            server.dir.path().display()
        );
        let log = server.dir.path().join("log").display().to_string();
        server.run("pg_ctl", &["-D", &data, "-o", &options, "-l", &log, "-w", "start"])?;
        Ok(server)
    }

    /// URL of the `postgres` database for sqlx.
    #[must_use]
    pub fn url(&self) -> String {
        format!("postgres://iono@127.0.0.1:{}/postgres", self.port)
    }

    /// Creates another empty database and returns its URL.
    ///
    /// # Errors
    /// When the server refuses.
    pub fn database(&self, name: &str) -> Result<String> {
        let port = self.port.to_string();
        self.run("createdb", &["-h", "127.0.0.1", "-p", &port, "-U", "iono", name])?;
        Ok(format!("postgres://iono@127.0.0.1:{}/{name}", self.port))
    }

    /// Runs a statement in one of the databases and returns the rows as `psql` prints them without alignment.
    ///
    /// # Errors
    /// When the statement fails.
    pub fn query(&self, database: &str, sql: &str) -> Result<String> {
        let port = self.port.to_string();
        let args = ["-h", "127.0.0.1", "-p", &port, "-U", "iono", "-d", database, "-Atc", sql];
        let output = Command::new(self.bin.join("psql")).args(args).output()?;
        ensure!(output.status.success(), "{sql}: {}", String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    }

    /// Also accepts TLS connections from now on, with this certificate and key in PEM.
    ///
    /// # Errors
    /// When the files cannot be written or the server refuses.
    pub fn encrypt(&self, certificate: &str, key: &str) -> Result<()> {
        let data = PathBuf::from(self.data());
        for (name, text) in [("server.crt", certificate), ("server.key", key)] {
            let path = data.join(name);
            std::fs::write(&path, text)?;
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600))?;
            if is_root() {
                std::os::unix::fs::chown(&path, Some(user_id("postgres")?), None)?;
            }
        }
        self.query("postgres", "ALTER SYSTEM SET ssl = on")?;
        self.query("postgres", "SELECT pg_reload_conf()")?;
        Ok(())
    }

    fn data(&self) -> String {
        self.dir.path().join("data").display().to_string()
    }

    /// Runs a tool, as user `postgres` if this process is root, since `initdb` refuses to run as root.
    fn run(&self, tool: &str, args: &[&str]) -> Result<()> {
        let tool = self.bin.join(tool);
        let mut command = if is_root() {
            let mut command = Command::new("runuser");
            command.args(["-u", "postgres", "--"]).arg(&tool);
            command
        } else {
            Command::new(&tool)
        };
        // The output goes to a file, because the server would keep a pipe open and block this process.
        let out = self.dir.path().join("tools.log");
        let file = std::fs::OpenOptions::new().create(true).append(true).open(&out)?;
        let status = command
            .args(args)
            .current_dir("/")
            .stdin(std::process::Stdio::null())
            .stdout(file.try_clone()?)
            .stderr(file)
            .status()
            .with_context(|| format!("cannot run {}", tool.display()))?;
        ensure!(status.success(), "{} failed:\n{}", tool.display(), std::fs::read_to_string(&out)?);
        Ok(())
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        let _ = self.run("pg_ctl", &["-D", &self.data(), "-m", "immediate", "-w", "stop"]);
    }
}

pub(crate) fn is_root() -> bool {
    nix::unistd::geteuid().is_root()
}

pub(crate) fn user_id(name: &str) -> Result<u32> {
    let user = nix::unistd::User::from_name(name)?;
    Ok(user.with_context(|| format!("there is no user `{name}`: install Debian's postgresql"))?.uid.as_raw())
}

/// The folder with the binaries of the newest installed version.
fn binaries() -> Result<PathBuf> {
    let base = Path::new("/usr/lib/postgresql");
    let versions = std::fs::read_dir(base).into_iter().flatten().flatten();
    let newest = versions.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok()).max();
    let version = newest.context("Postgres is missing: install Debian's postgresql")?;
    Ok(base.join(version.to_string()).join("bin"))
}
