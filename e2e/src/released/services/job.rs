//! A saved job that is detached. Its container and its volume are not saved, so the provider makes new ones, and the
//! command starts again when the job is fetched.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use iono_testkit::eventually;

use super::USER;
use crate::cli::{number, text};
use crate::market::TEST_TIMEOUT;
use crate::released::SavedMarket;
use crate::released::documents::Documents;
use crate::{Iono, jobs};

/// The command waits for this file, which only a replay creates.
const GATE: &str = "/dev/shm/go";

/// Starts the job, and returns its id.
pub(super) async fn record(dir: &Path, tenant: &Iono) -> Result<String> {
    let script = format!("until [ -e {GATE} ]; do sleep 1; done; echo $((6 * 7)) > results/answer");
    let (code, stdout, stderr) =
        jobs::ended(jobs::run(tenant, dir, "--detach --out results", &script)).await?;
    ensure!(code == 0, "iono run ended with {code}: {stderr}");
    Ok(stdout.trim().to_owned())
}

/// Lists the job, enters its lease, and fetches its output.
pub(super) async fn replay(market: &SavedMarket, id: &str, documents: &mut Documents) -> Result<()> {
    let tenant = market.user(USER)?;
    let listed = documents.run_with(&tenant, "jobs list", &[]).await?;
    ensure!(text(&listed, "/0/job")? == id, "{listed}");
    let shown = documents.run_with(&tenant, "jobs show", &[id]).await?;
    ensure!(text(&shown, "/state")? == "detached", "{shown}");

    let lease = number(&shown, "/leases/0/lease")?.to_string();
    let open_gate = || async { tenant.json(&["shell", &lease, "--", "touch", GATE]).await.ok() };
    eventually("a shell in the job's lease", TEST_TIMEOUT, open_gate).await?;

    let fetched = documents.run_with(&tenant, "jobs fetch", &[id]).await?;
    ensure!(text(&fetched, "/state")? == "done", "{fetched}");
    ensure!(fetched["leases"][0]["is_open"] == false, "{fetched}");
    let answer = fs::read_to_string(market.dir().join("results/answer"))?;
    ensure!(answer == "42\n", "the job's output is {answer:?}");

    for command in ["jobs resume", "jobs cancel", "jobs remove"] {
        documents.run_with(&tenant, command, &[id]).await?;
    }
    Ok(())
}
