//! A training loop with `--checkpoint` that gets Ctrl-C, loses its client and loses its provider.
//!
//! The loop goes only as far as the test lets it, so that all interruptions fall within its steps on a machine of any speed.

use std::fs::File;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use iono_e2e::cli::{number, text};
use iono_e2e::jobs::{self, run, until};
use iono_e2e::market::TEST_TIMEOUT;
use iono_e2e::workload::local;
use iono_e2e::{Iono, Market, ProviderPlan, TestProvider};
use iono_testkit::eventually;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;
use tokio::process::{Child, Command};

const STEPS: u32 = 100;
const INTERVAL: Duration = Duration::from_secs(2);
/// The steps that the loop may take after a saving. They take less than an interval.
const UNSAVED_STEPS: u32 = 3;
/// It has no handler and overwrites its checkpoint in place, which is half written for half of the time.
const TRAINING: &str = r#"
    step=0; weight=1
    if [ -e state/model ]; then { read step && read weight; } < state/model || exit 9; fi
    echo $step > /dev/shm/first
    while [ $step -lt 100 ]; do
        echo $step > /dev/shm/step
        until [ $step -lt "$(cat /dev/shm/limit)" ]; do sleep 0.2; done 2>/dev/null
        step=$((step + 1)); weight=$(((weight * 31 + step) % 1000003))
        { echo $step; sleep 0.1; echo $weight; } > state/model
        sleep 0.1
    done
    echo $weight > out/result"#;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    CtrlC,
    KilledClient,
    KilledProvider,
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a part of `make soak`"]
async fn twenty_interruptions_lose_at_most_an_interval_each() {
    let seed = std::env::var("SEED").map_or(1, |seed| seed.parse().unwrap());
    let longest_unsaved =
        interrupt_at_random(seed, 20).await.with_context(|| format!("SEED={seed}")).unwrap();
    let copy_time = Duration::from_secs(15);
    assert!(
        longest_unsaved <= INTERVAL + copy_time,
        "a step was unsaved for {longest_unsaved:?}; SEED={seed}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_whole_checkpoint_outlives_a_kill_during_its_next_write_and_the_removal_of_its_job() {
    let market = Market::open().await.unwrap();
    let tenant = &market.tenant;
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    local(folder, "mkdir state; echo whole > state/model").await.unwrap();
    let cut_off = "cat state/model; exec > state/model; echo half; kill -KILL $$";
    let (code, stdout, stderr) =
        jobs::ended(run(tenant, folder, "--checkpoint state --retries 1", cut_off)).await.unwrap();
    assert_eq!((code, stdout.as_str()), (137, "whole\nwhole\n"), "{stderr}");
    assert_eq!(local(folder, "cat state/model").await.unwrap(), "whole");

    let options = "--name inside --out out --checkpoint out/state --checkpoint-every 2s";
    let mut client = run(tenant, folder, options, "echo 6 > out/state/step; sleep 1000").spawn().unwrap();
    let saved = || async { local(tenant.home(), "cat jobs/*/checkpoints/0/1/step").await.ok() };
    eventually("the saving", 2 * TEST_TIMEOUT, saved).await.unwrap();
    client.kill().await.unwrap();
    local(folder, "rm -rf out; touch out").await.unwrap();
    for (command, cause) in [("cancel", "cannot write the checkpoint"), ("remove", "the only copy")] {
        let (_, refusal) = tenant.expect_failure(&["jobs", command, "inside"]).await.unwrap();
        assert!(refusal.contains(cause), "{refusal}");
    }
    local(folder, "rm out").await.unwrap();
    tenant.json(&["jobs", "fetch", "inside"]).await.unwrap();
    tenant.json(&["jobs", "remove", "inside"]).await.unwrap();
    assert_eq!(local(folder, "cat out/state/step").await.unwrap(), "6");
}

/// The seed decides the order of the faults and their moments. Returns the longest time from a step to its saving.
async fn interrupt_at_random(seed: u64, interruptions: u32) -> Result<Duration> {
    let mut market = Market::open().await?;
    let second = market.network.running_provider(ProviderPlan::new("second")).await?;
    let mut providers = [market.provider, second];
    let folder = tempfile::tempdir()?;
    let mut random = StdRng::seed_from_u64(seed);
    let mut faults = Vec::new();
    while faults.len() < interruptions as usize {
        let mut round = [Fault::CtrlC, Fault::KilledClient, Fault::KilledProvider];
        round.shuffle(&mut random);
        // A run does not return to a provider that has failed it, and there are only two.
        if faults.last() != Some(&round[0]) {
            faults.extend(round);
        }
    }

    let mut training = Training::start(&market.tenant, folder.path().to_owned()).await?;
    let mut longest_unsaved = Duration::ZERO;
    for (count, fault) in (1..=interruptions).zip(faults) {
        let saved_step = count * STEPS / (interruptions + 1);
        let delay = Duration::from_millis(random.random_range(0..600));
        let round = async {
            training.advance(saved_step, saved_step).await?;
            longest_unsaved = longest_unsaved.max(training.until_saved(saved_step).await?);
            training.advance(saved_step + UNSAVED_STEPS, saved_step + 1).await?;
            tokio::time::sleep(delay).await;
            training.outlive(fault, saved_step, &mut providers).await
        };
        round.await.with_context(|| format!("{fault:?} after step {saved_step}:\n{}", training.log()))?;
    }

    training.advance(STEPS, 0).await?;
    ensure!(training.client.wait().await?.success(), "{}", training.log());
    let undisturbed = (1..=STEPS).fold(1, |weight, step| (weight * 31 + step) % 1_000_003);
    let results = local(folder.path(), "cat out/result state/model").await?;
    ensure!(results == format!("{undisturbed}\n{STEPS}\n{undisturbed}"), "{results}\n{}", training.log());
    training.until_saved(STEPS).await.context("a job that is done has lost its copies")?;
    ensure!(jobs::leases_left(&market.tenant).await? == 0);
    Ok(longest_unsaved)
}

struct Training<'a> {
    tenant: &'a Iono,
    folder: PathBuf,
    client: Child,
    job: String,
    lease: u64,
    provider: u64,
}

impl<'a> Training<'a> {
    async fn start(tenant: &'a Iono, folder: PathBuf) -> Result<Self> {
        let options = format!(
            "--out out --checkpoint state --checkpoint-every {}s --provider-timeout 5s",
            INTERVAL.as_secs()
        );
        let client = spawn(run(tenant, &folder, &options, TRAINING), &folder)?;
        let mut training = Self { tenant, folder, client, job: String::new(), lease: 0, provider: 0 };
        training.first_step_of_next_lease().await.with_context(|| training.log())?;
        Ok(training)
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.folder.join("log")).unwrap_or_default()
    }

    /// What a script prints in the present lease, once it succeeds.
    async fn shell(&self, script: &str) -> Result<String> {
        let lease = self.lease.to_string();
        let printed = || async {
            let output = self.tenant.output(&["shell", &lease, "--", "sh", "-c", script]).await.ok()?;
            output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
        };
        eventually(script, 2 * TEST_TIMEOUT, printed).await
    }

    async fn first_step_of_next_lease(&mut self) -> Result<u32> {
        let newest =
            |job: &Value| job["leases"].as_array().and_then(|all| all.last()).cloned().unwrap_or_default();
        let is_new = |job: &Value| newest(job)["provider"].is_u64() && newest(job)["lease"] != self.lease;
        let job = until(self.tenant, "a new lease", is_new).await?;
        self.job = text(&job, "/job")?;
        self.lease = number(&newest(&job), "/lease")?;
        self.provider = number(&newest(&job), "/provider")?;
        Ok(self.shell("grep . /dev/shm/first").await?.parse()?)
    }

    /// Lets the loop go up to `limit`, and waits until it has finished the step `awaited`.
    async fn advance(&self, limit: u32, awaited: u32) -> Result<()> {
        let wait = format!(r#"until [ "$(cat /dev/shm/step)" -ge {awaited} ]; do sleep 0.1; done"#);
        self.shell(&format!("echo {limit} > /dev/shm/limit; timeout 60 sh -c '{wait}'")).await.map(drop)
    }

    /// Waits until this machine has a copy of a step, and returns how long that took.
    async fn until_saved(&self, step: u32) -> Result<Duration> {
        let start = Instant::now();
        let copies = self.tenant.home().join(format!("jobs/{}/checkpoints/0", self.job));
        let find = format!("head -qn 1 [0-9]*/model | grep -x {step}");
        eventually("the saving", 2 * TEST_TIMEOUT, || async { local(&copies, &find).await.ok() }).await?;
        Ok(start.elapsed())
    }

    /// Causes a fault, and checks where the loop goes on. It has finished at least one step after `saved_step`.
    async fn outlive(&mut self, fault: Fault, saved_step: u32, providers: &mut [TestProvider]) -> Result<()> {
        match fault {
            Fault::CtrlC => {
                local(&self.folder, &format!("kill -INT {}", self.client.id().context("it has ended")?))
                    .await?;
                ensure!(self.client.wait().await?.code() == Some(130));
                ensure!(self.log().contains("continues from the checkpoint"));
                self.resume()?;
                let first_step = self.first_step_of_next_lease().await?;
                ensure!(first_step > saved_step, "it goes on from step {first_step}");
            }
            // The next steps have to come from the same lease, so nothing is lost.
            Fault::KilledClient => {
                self.client.kill().await?;
                self.resume()?;
            }
            Fault::KilledProvider => {
                let lost = providers.iter_mut().find(|provider| u64::from(provider.id) == self.provider);
                let lost = lost.context("no such provider")?;
                let warning = format!("lease {} is not saved", self.lease);
                let warnings_before = self.log().matches(&warning).count();
                lost.daemon()?.kill().await?;
                let first_step = self.first_step_of_next_lease().await?;
                ensure!(first_step >= saved_step, "it goes on from step {first_step}");
                ensure!(self.log().matches(&warning).count() <= warnings_before + 1, "a warning is repeated");
                lost.run().await?;
            }
        }
        Ok(())
    }

    fn resume(&mut self) -> Result<()> {
        self.client = spawn(self.tenant.command(&["jobs", "resume", &self.job]), &self.folder)?;
        Ok(())
    }
}

/// Starts a client whose output replaces the log.
fn spawn(mut client: Command, folder: &std::path::Path) -> Result<Child> {
    let log = File::create(folder.join("log"))?;
    Ok(client.stdout(log.try_clone()?).stderr(log).spawn()?)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_training_loop_outlives_ctrl_c_its_client_and_its_provider() {
    interrupt_at_random(1, 3).await.unwrap();
}
