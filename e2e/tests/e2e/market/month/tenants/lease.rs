//! A tenant without ether. It keeps a web server with a volume in a lease that renews, and runs jobs.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};
use iono_e2e::cli::{number, text};
use iono_e2e::workload::{EXPOSED, Spec, Workload};
use iono_e2e::{http, jobs};
use iono_testkit::TEST_TIMEOUT;

use super::account::Account;
use super::parse_notes;
use crate::market::month::daemons::Stage;
use crate::market::month::schedule::OLD_PROVIDER;

/// Serves the volume, which has the file `notes`.
const SERVER: &str = "touch /data/index.html /data/notes; exec httpd -f -p 8080 -h /data";

pub(crate) struct Lease {
    pub(crate) account: Account,
    pub(crate) workload: Workload,
}

impl Lease {
    /// Rents at the old provider, so that the lease goes through the upgrade.
    pub(super) async fn rent(stage: &Stage) -> Result<Self> {
        let account = Account::without_ether(stage, "renter").await?;
        let spec =
            Spec { size: ["0.1", "32Mi", "32Mi"], volume: Some("32Mi"), ..Spec::new(SERVER, &[EXPOSED]) };
        let manifest = spec.write(account.iono.home())?;
        // The default of 30 days would end the renewals just before the month ends.
        let deploy = format!("deploy {manifest} --renew --renew-for 60d --allow {OLD_PROVIDER}");
        let deployed = account.run(&deploy).await?;
        let lease = number(&deployed, "/lease")?;
        let url = text(&deployed, "/urls/0")?;
        let workload = Workload { tenant: account.iono.clone(), lease, id: lease.to_string(), url };
        Ok(Self { account, workload })
    }

    /// Writes through the lease's shell, and reads through its URL.
    pub(super) async fn write(&self, note: u64) -> Result<()> {
        self.workload.run(&format!("echo {note} >> /data/notes && sync /data/notes")).await?;
        ensure!(self.notes().await?.contains(&note), "the server lacks note {note}");
        Ok(())
    }

    pub(super) async fn notes(&self) -> Result<BTreeSet<u64>> {
        let (status, body) = http::get(&format!("{}notes", self.workload.url)).await?;
        ensure!(status == 200, "the server answers {status}: {body}");
        parse_notes(&body)
    }

    /// Starts again with an empty volume, after the provider has lost it.
    pub(crate) async fn send_manifest(&self) -> Result<()> {
        self.account.run(&format!("send-manifest {}", self.workload.id)).await.map(drop)
    }

    /// Runs a job that doubles the number in its input, and checks its output.
    pub(crate) async fn run_job(&self, input: u64) -> Result<()> {
        let folder = tempfile::tempdir()?;
        std::fs::write(folder.path().join("input"), input.to_string())?;
        let script = "echo $((2 * $(cat input))) > results/output";
        let job = jobs::run(&self.account.iono, folder.path(), "--in . --out results", script);
        let ended =
            tokio::time::timeout(TEST_TIMEOUT, jobs::ended(job)).await.context("the job does not end")?;
        let (code, _, messages) = ended?;
        ensure!(code == 0, "the job has ended with {code}:\n{messages}");
        let output = std::fs::read_to_string(folder.path().join("results/output"))?;
        ensure!(output.trim() == (2 * input).to_string(), "the job has made `{output}` of {input}");
        Ok(())
    }

    pub(super) async fn close(&self) -> Result<()> {
        self.account.run(&format!("close {}", self.workload.id)).await.map(drop)
    }
}
