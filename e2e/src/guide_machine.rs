//! A machine on which a daemon is installed and run by the commands of its page. A folder is its root.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result};
use iono_testkit::guide::Guide;
use iono_testkit::{SlotClock, binary, repo_root};
use serde_json::Value;
use tempfile::TempDir;

use crate::network::path;
use crate::{Network, TestProvider};

/// Starts and stops the unit's command, which reads its files from the folder of the configuration.
const SYSTEMCTL: &str = r#"
    case $1 in
      enable)
        command=$(sed -n 's/^ExecStart=//p' ROOT/etc/systemd/system/DAEMON.service | sed 's#%d#/etc/ionosphere#; s# /# ROOT/#g; s#^/#ROOT/#')
        setsid $command >ROOT/log 2>&1 </dev/null &
        echo $! >ROOT/pid ;;
      disable)
        pid=$(<ROOT/pid)
        kill "$pid"
        while grep -qs '^State:[^Z]*$' "/proc/$pid/status"; do sleep 0.1; done
        rm ROOT/pid ROOT/log ;;
    esac"#;

/// The machine; its daemon is killed when this is dropped.
pub struct GuideMachine {
    /// The page, with `sudo`, `systemctl`, `iono` and the daemon as its programs.
    pub guide: Guide,
    daemon: &'static str,
    root: TempDir,
}

impl GuideMachine {
    /// `replaced` has further pairs of a text in the page's commands and its replacement.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn new(
        network: &Network,
        daemon: &'static str,
        page: &str,
        replaced: &[(&str, &str)],
    ) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let (root, installer) = (path(folder.path())?, format!("tools/install-{daemon}"));
        let install = format!(
            "{}/{installer} --binary {} --root {root}",
            repo_root()?.display(),
            binary(daemon)?.display()
        );
        let (etc, uninstall) =
            (format!("{root}/etc/ionosphere"), format!("provider uninstall --root {root}"));
        let own = [
            (installer.as_str(), install.as_str()),
            ("/etc/ionosphere", &etc),
            ("provider uninstall", &uninstall),
            ("https://rpc.example.org", &network.rpc),
        ];
        let guide = Guide::open(page, &[&own, replaced].concat())?;
        guide.program("iono", &binary("iono")?)?;
        guide.script("sudo", "exec \"$@\"")?;
        let clock = network
            .slot_clock
            .iter()
            .map(|file| format!("export {}={}\n", SlotClock::VARIABLE, file.display()));
        let clock: String = clock.collect();
        let config = format!("export IONO_{}_CONFIG={etc}/{daemon}.toml", daemon.to_uppercase());
        guide.script(daemon, &format!("{clock}{config}\nexec {root}/usr/local/bin/{daemon} \"$@\""))?;
        guide.script("systemctl", &(clock + &SYSTEMCTL.replace("ROOT", root).replace("DAEMON", daemon)))?;
        Ok(Self { guide, daemon, root: folder })
    }

    /// The folder that stands for `/`.
    #[must_use]
    pub fn root(&self) -> &Path {
        self.root.path()
    }

    /// A file in the working directory of the commands.
    #[must_use]
    pub fn file(&self, name: &str) -> PathBuf {
        self.guide.folder().join(name)
    }

    /// Has `sudoedit` write a provider's configuration.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn configure_as(&self, provider: &TestProvider) -> Result<()> {
        let (old, new) = (provider.dir().join("hot-key"), self.root().join("etc/ionosphere/hot-key"));
        let (text, edited) = (std::fs::read_to_string(&provider.config)?, self.file("edited.toml"));
        // An offer that is bounded by the disk's free space would change between `register` and `check`.
        let text = text.replace(r#"storage = "20Gi""#, r#"storage = "1Gi""#);
        std::fs::write(&edited, text.replace(path(&old)?, path(&new)?))?;
        self.guide.script("sudoedit", &format!("cp {} \"$1\"", edited.display()))
    }

    /// Has `sudoedit` set the RPC, move paths and ports to this machine, and then apply a script of `sed`.
    ///
    /// # Errors
    /// When a file cannot be written.
    pub fn configure(&self, rpc: &str, edits: &str) -> Result<()> {
        let (root, metrics) = (path(self.root())?, iono_testkit::free_port()?);
        let own = format!(
            r#"s|"/etc/|"{root}/etc/|; s|^data_dir = .*|data_dir = "{root}/data"|; s|^rpc = .*|rpc = ["{rpc}"]|; s|^listen = "127.*|listen = "127.0.0.1:{metrics}"|; s|^# lock_dir.*|lock_dir = "{root}/locks"|"#
        );
        self.guide.script("sudoedit", &format!("sed -i '{own}; {edits}' \"$1\""))
    }

    /// Runs commands of the page; returns their output.
    ///
    /// # Errors
    /// With their output and the daemon's log.
    pub fn run(&self, commands: &str) -> Result<String> {
        self.guide.run(commands).with_context(|| self.log())
    }

    /// The daemon's `status`, once it answers.
    #[must_use]
    pub fn status(&self) -> Option<Value> {
        serde_json::from_str(&self.guide.run(&format!("{} --json status", self.daemon)).ok()?).ok()
    }

    /// The daemon's log so far.
    #[must_use]
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.root().join("log")).unwrap_or_default()
    }
}

impl Drop for GuideMachine {
    fn drop(&mut self) {
        if let Ok(pid) = std::fs::read_to_string(self.root().join("pid")) {
            let _ = Command::new("kill").args(["-9", pid.trim()]).output();
        }
    }
}
