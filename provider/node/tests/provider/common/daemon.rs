//! Runs the provider's binary as a daemon and for single commands, and reads the daemon's health.

use iono_primitives::LeaseId;
use iono_provider_testkit::Running;
use iono_testkit::daemon::Launch;
use iono_testkit::eventually;

use super::{Market, TEST_TIMEOUT};

impl Market {
    fn launcher(&self) -> Launch {
        let launch = match &self.wrapper {
            Some(script) => self.instance.launch_through(script),
            None => self.instance.launch(),
        };
        self.set.iter().fold(launch, |launch, set| launch.arg("--set").arg(set)).arg("run")
    }

    /// Starts the daemon and waits until it is ready.
    pub(crate) async fn start(&self) -> Running {
        let mut daemon = self.launch();
        self.instance.until_ready(&mut daemon).await.unwrap();
        daemon
    }

    /// Starts a daemon that dies at a fail-point, and waits until it is ready.
    pub(crate) async fn start_with_failpoint(&self, failpoint: &str) -> Running {
        let mut daemon = self.launch_with_failpoint(failpoint);
        self.instance.until_ready(&mut daemon).await.unwrap();
        daemon
    }

    /// Starts a daemon that dies at a fail-point, without waiting.
    pub(crate) fn launch_with_failpoint(&self, failpoint: &str) -> Running {
        Running::new("provider", self.launcher().failpoint(failpoint).start().unwrap())
    }

    /// Starts a daemon without waiting.
    pub(crate) fn launch(&self) -> Running {
        Running::new("provider", self.launcher().start().unwrap())
    }

    /// Asserts that a kill and a restart left one bid, one confirmation and so many containers, and records that.
    pub(crate) async fn record_survival(&self, point: &str, lease: LeaseId, workloads: usize) {
        self.assert_once(lease).await;
        assert_eq!(self.containers(lease).await.len(), workloads, "{point}");
        let found = serde_json::json!({ "bids": 1, "leases": 1, "confirmations": 1, "workloads": workloads });
        iono_testkit::faults::record("provider", point, &found).unwrap();
    }

    /// Runs a command that dies at a fail-point; true when it did.
    pub(crate) async fn command_dies(&self, failpoint: &str, args: &[&str]) -> bool {
        use std::os::unix::process::ExitStatusExt as _;
        let output = self.instance.launch().args(args).failpoint(failpoint).output().await;
        output.unwrap().status.signal() == Some(9)
    }

    /// One of the binary's commands with `--json`.
    pub(crate) async fn command(&self, args: &[&str]) -> (bool, serde_json::Value, String) {
        let output = self.instance.output(args).await.unwrap();
        (output.succeeded, output.json().unwrap_or_default(), output.stderr)
    }

    /// Whether the daemon is ready.
    pub(crate) async fn is_ready(&self) -> bool {
        self.instance.is_ready().await
    }

    /// The failed checks, while the daemon is not ready.
    pub(crate) async fn failed_checks(&self) -> Option<String> {
        let answer = iono_testkit::http::get(self.instance.ready_url()).await.ok()?;
        if answer.status().is_success() { None } else { answer.text().await.ok() }
    }

    /// Waits until the daemon is ready.
    pub(crate) async fn until_ready(&self) {
        eventually("the daemon to be ready", TEST_TIMEOUT, || async { self.is_ready().await.then_some(()) })
            .await
            .unwrap();
    }

    /// Waits until the daemon is not ready, for a reason with these words.
    pub(crate) async fn until_not_ready(&self, words: &str) {
        let ask = async || self.failed_checks().await.unwrap_or_default();
        // Only the answer of a daemon that is not ready has a reason.
        self.until_says("reason", &ask).await;
        self.until_says(words, &ask).await;
    }
}
