//! The files of deploy/storage-cluster, installed for three addresses of loopback, and started as Debian's units do.

use std::fs::{Permissions, read_to_string};
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use iono_testkit::{Daemon, eventually, repo_root};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tempfile::TempDir;

use super::run;

pub(super) struct Cluster {
    machines: Vec<Machine>,
    _dir: TempDir,
}

struct Machine {
    address: String,
    root: PathBuf,
    /// `None` once it is killed.
    patroni: Option<Daemon>,
    etcd: Daemon,
    haproxy: Daemon,
}

impl Cluster {
    /// Returns when it has a leader, a synchronous standby and another one.
    pub(super) async fn start() -> Result<Self> {
        let dir = tempfile::Builder::new().permissions(Permissions::from_mode(0o755)).tempdir()?;
        let (out, network) = (dir.path().join("configured"), rand::random_range(1..=u8::MAX));
        let addresses = [1, 2, 3].map(|host| format!("127.77.{network}.{host}"));
        run(Command::new(repo_root()?.join("deploy/storage-cluster/configure")).arg(&out).args(&addresses))?;
        let mut machines = Vec::new();
        for (number, address) in (1..).zip(addresses) {
            let root = dir.path().join(format!("machine-{number}"));
            run(Command::new(out.join(format!("index{number}/install"))).arg("--root").arg(&root))?;
            machines.push(Machine::start(address, root)?);
        }
        let cluster = Self { machines, _dir: dir };
        for role in ["primary", "sync", "async"] {
            cluster.find(role).await?;
        }
        Ok(cluster)
    }

    /// Waits for a machine with this role, as Patroni's API names it.
    pub(super) async fn find(&self, role: &str) -> Result<usize> {
        let has_role = |machine: &Machine| {
            let url = format!("https://{}:8008/{role}", machine.address);
            let authority = machine.root.join("etc/ionosphere-cluster/ca.crt");
            run(Command::new("curl").args(["-qf", "--noproxy", "*", &url, "--cacert"]).arg(authority)).is_ok()
        };
        let found =
            eventually(role, Duration::from_secs(180), async || self.machines.iter().position(has_role));
        let logs = || self.machines.iter().filter_map(|machine| machine.patroni.as_ref()).map(Daemon::logs);
        found.await.with_context(|| logs().collect::<String>())
    }

    /// The `store` of an indexer on this machine.
    pub(super) fn url(&self, machine: usize) -> Result<String> {
        let variables = read_to_string(self.machines[machine].root.join("etc/ionosphere/indexer.env"))?;
        Ok(variables.split('"').nth(1).context("indexer.env has no URL")?.to_owned())
    }

    /// Sends SIGKILL to Patroni, and to each process of its Postgres.
    pub(super) async fn kill_postgres(&mut self, machine: usize) -> Result<()> {
        let machine = &mut self.machines[machine];
        let server = machine.postgres()?;
        machine.patroni.take().context("it is killed already")?.kill().await?;
        // So that it starts no further process.
        kill(server, Signal::SIGSTOP)?;
        for child in read_to_string(format!("/proc/{server}/task/{server}/children"))?.split_whitespace() {
            kill(Pid::from_raw(child.parse()?), Signal::SIGKILL)?;
        }
        Ok(kill(server, Signal::SIGKILL)?)
    }

    /// Its etcd and its HAProxy as well.
    pub(super) async fn kill_machine(&mut self, machine: usize) -> Result<()> {
        self.kill_postgres(machine).await?;
        self.machines[machine].etcd.kill().await?;
        self.machines[machine].haproxy.kill().await.map(drop)
    }
}

impl Machine {
    fn start(address: String, root: PathBuf) -> Result<Self> {
        let start = |command: &str| Daemon::launch("sh").args(["-ac", command]).current_dir(&root).start();
        let user = |name: &str| format!("exec setpriv --reuid {name} --regid {name} --init-groups");
        Ok(Self {
            etcd: start(&format!(". etc/default/etcd; {} etcd", user("etcd")))?,
            patroni: Some(start(&format!(
                "{} --reset-env patroni etc/patroni/config.yml",
                user("postgres")
            ))?),
            haproxy: start("exec /usr/sbin/haproxy -db -f etc/haproxy/haproxy.cfg")?,
            address,
            root,
        })
    }

    fn postgres(&self) -> Result<Pid> {
        let file = read_to_string(self.root.join("var/lib/postgresql/ionosphere/postmaster.pid"))?;
        Ok(Pid::from_raw(file.lines().next().unwrap_or_default().parse()?))
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        // Postgres outlives its Patroni.
        if self.patroni.take().is_some()
            && let Ok(server) = self.postgres()
        {
            let _ = kill(server, Signal::SIGQUIT);
        }
    }
}

/// Returns the rows of a statement as text, once it is committed.
pub(super) async fn query(url: &str, sql: &str) -> Result<String> {
    let mut psql = tokio::process::Command::new("psql");
    let output = psql.args(["-XAt", "-c", sql, url]).kill_on_drop(true).output().await?;
    ensure!(output.status.success(), "{sql}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?.trim().to_owned())
}
