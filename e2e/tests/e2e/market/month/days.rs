//! Lives through the days of the month and the tenants' leaving, and records what happens.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Result;
use iono_testkit::TEST_TIMEOUT;
use iono_testkit::anvil::BASE_FEE;
use iono_testkit::deviations::DEVNET_STORAGE_SECONDS;
use iono_time::DAY;

use super::daemons::{Daemons, Stage};
use super::faults::Damage;
use super::record::{Product, Record};
use super::schedule::{Event, Fault, OLD_PROVIDER};
use super::tenants::Tenants;
use super::{books, clock, old_release, outages, slot};

/// After this many failed steps the tenants leave early, since further days would only repeat the failures.
const MAX_FAILED_STEPS: usize = 5;
/// A service gives up a lost volume after ten minutes, which a jump of the clock does not shorten.
const RECOVERY_TIMEOUT: Duration = Duration::from_mins(15);
/// The time that payees get to collect their earnings from a fund or budget that is closed.
const NOTICE_SECONDS: u64 = 3 * DAY;
const GAS_FACTOR: u128 = 5;

pub(super) struct Month<'a> {
    stage: &'a Stage,
    daemons: Daemons,
    tenants: Tenants,
    record: Record,
    /// When the previous step ended.
    last_step_at: Instant,
}

impl<'a> Month<'a> {
    pub(super) async fn begin(stage: &'a Stage, daemons: Daemons) -> Result<Self> {
        if log_folder()?.exists() {
            fs::remove_dir_all(log_folder()?)?;
        }
        // A challenge that meets the first images and orders on this one machine must not count.
        slot::skip(stage).await?;
        let tenants = Box::pin(Tenants::arrive(stage, &daemons.indexer.endpoint)).await;
        save_logs(&daemons, "arrival")?;
        Ok(Self {
            stage,
            daemons,
            tenants: tenants?,
            record: Record::default(),
            last_step_at: Instant::now(),
        })
    }

    pub(super) async fn live_through(mut self, schedule: &[Vec<Event>]) -> Result<Record> {
        for events in schedule {
            self.record.days += 1;
            println!("day {} of {}: {events:?}", self.record.days, schedule.len());
            Box::pin(self.day(events)).await?;
            if self.record.failed_steps.len() >= MAX_FAILED_STEPS {
                break;
            }
        }
        println!("the tenants leave");
        Box::pin(self.leave()).await?;

        let network = &self.stage.network;
        self.record.penalties = books::penalties(network).await?;
        self.record.activity = books::activity(network).await?;
        save_logs(&self.daemons, "end")?;
        Ok(Record { writes: self.tenants.writes, ..self.record })
    }

    async fn day(&mut self, events: &[Event]) -> Result<()> {
        let stage = self.stage;
        let slot = slot::begin(stage).await?;
        let challenged = slot::challenge_providers(stage, &self.daemons, slot).await;
        self.note("challenges", challenged)?;

        let saved = self.tenants.database.until_snapshot_since(stage.slots.start(slot)).await;
        self.note("snapshot", saved)?;
        let used = self.tenants.until_all_work(TEST_TIMEOUT).await;
        self.note("use of all products", used)?;
        let job = self.tenants.lease.run_job(self.record.days).await;
        self.note("job", job)?;
        let looked = self.tenants.look().await;
        self.note("watch", looked)?;

        for event in events {
            let happened = Box::pin(self.happen(*event)).await;
            self.note(&format!("{event:?}"), happened)?;
        }

        let reported = slot::end(stage, &self.daemons, slot).await;
        self.note("report of the slot", reported)?;
        let balanced = books::check_escrow(&stage.network).await;
        self.note("escrow", balanced)
    }

    async fn happen(&mut self, event: Event) -> Result<()> {
        let network = &self.stage.network;
        match event {
            Event::Fault(fault) => self.suffer(fault).await,
            Event::Burst => self.tenants.crowd.burst(network).await,
            Event::GasRises => network.anvil.set_base_fee(GAS_FACTOR * BASE_FEE).await,
            Event::Upgrade => {
                let provider = &mut self.daemons.machine(OLD_PROVIDER).provider;
                old_release::upgrade(provider, self.tenants.lease.workload.lease).await?;
                self.tenants.until_all_work(TEST_TIMEOUT).await
            }
        }
    }

    async fn suffer(&mut self, fault: Fault) -> Result<()> {
        let Self { stage, daemons, tenants, record, .. } = self;
        clock::until_no_order_is_pending(&stage.network).await?;
        let damage = Damage::cause(fault, stage, daemons, tenants).await?;
        let observed = outages::observe(&stage.network, tenants, record.days, fault).await;
        // The fault is mended also if it could not be observed, so that the next days can go on.
        damage.mend(stage, daemons, tenants).await?;
        record.outages.extend(observed?);

        tenants.until_all_work(RECOVERY_TIMEOUT).await?;
        tenants.look().await?;
        record.stated_losses.extend(damage.stated_losses(tenants).await?);
        Ok(())
    }

    async fn leave(&mut self) -> Result<()> {
        let network = &self.stage.network;
        for product in Product::ALL {
            let notes = self.tenants.notes(product).await;
            let kept = notes.map(|notes| _ = self.record.notes_kept.insert(product, notes));
            self.note(&format!("notes of {product:?}"), kept)?;
        }
        let closed = self.tenants.close_all().await;
        self.note("closing", closed)?;

        // The payees see the notice in their next round, which comes by a timer.
        clock::jump_by(network, DAY).await?;
        tokio::time::sleep(Duration::from_secs(DEVNET_STORAGE_SECONDS)).await;
        clock::jump_by(network, NOTICE_SECONDS).await?;
        let withdrawn = self.tenants.withdraw_all().await;
        self.note("withdrawal", withdrawn)?;

        let bills = self.tenants.bills(network).await.map(|bills| self.record.bills = bills);
        self.note("bills", bills)?;
        let balanced = books::check_escrow(network).await;
        self.note("escrow", balanced)?;
        let released = books::check_nothing_is_reserved(network).await;
        self.note("reserves", released)
    }

    /// Prints how a step has ended, and records a failure.
    fn note(&mut self, step: &str, result: Result<()>) -> Result<()> {
        let seconds = self.last_step_at.elapsed().as_secs();
        self.last_step_at = Instant::now();
        let Err(error) = result else {
            println!("  {step}: {seconds} s");
            return Ok(());
        };
        println!("  {step} has FAILED after {seconds} s: {error:#}");
        self.record.failed_steps.push(format!("day {}, {step}: {error:#}", self.record.days));
        save_logs(&self.daemons, &format!("failure-{}", self.record.failed_steps.len()))
    }
}

fn log_folder() -> Result<PathBuf> {
    Ok(iono_testkit::repo_root()?.join("target/month-logs"))
}

fn save_logs(daemons: &Daemons, name: &str) -> Result<()> {
    let folder = log_folder()?.join(name);
    fs::create_dir_all(&folder)?;
    daemons.save_logs(&folder)
}
