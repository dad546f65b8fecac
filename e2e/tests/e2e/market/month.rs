//! A month on one market: all products together, on blocks of 200 ms, while a seed chooses what goes wrong.
//!
//! The market has four providers with a holder each, an indexer, a quorum of four matchmakers, three Slark nodes and a
//! paymaster. One provider begins with release 0.4.0. Tenants keep a lease that renews, a service with Postgres, a vault
//! and a function, and run jobs.
//!
//! Of each day, only the last slot has real blocks. The clock jumps over the other 23, which so have no report. In that
//! slot:
//!
//! 1. The Slark nodes challenge every provider.
//! 2. The tenants write to all that they keep, and run a job.
//! 3. The day's events happen. A fault lasts until `iono watch` has reported each product that it has stopped, or has
//!    had twice its `--patience` for that. Then it is mended as the manual says.
//! 4. The slot ends, and with it the era.
//!
//! After the last day the tenants read their data and leave. `verdict` then judges what was recorded. A step that fails
//! does not end the month at once, so that one run shows several faults.
//!
//! | variable | meaning |
//! |---|---|
//! | `SEED` | chooses the events and their order |
//! | `DAYS` | the number of days; fewer than eight leave out some kinds of events |
//! | `EVENTS` | keeps only the events whose names contain one of these texts, as in `EVENTS=Upgrade,Disk` |
//!
//! The daemons' logs are saved in `target/month-logs` after each failed step, and at the end. `daemons` and `old_release`
//! have the settings in which the month differs from other tests.

#![allow(clippy::print_stdout)]

mod alerts;
mod books;
mod clock;
mod daemons;
mod days;
mod faults;
mod old_release;
mod outages;
mod record;
mod schedule;
mod slot;
mod tenants;
mod verdict;

use std::time::Instant;

use self::daemons::Stage;
use self::days::Month;

fn number_in_environment(name: &str) -> u64 {
    let text = std::env::var(name).unwrap_or_else(|_| panic!("{name} is not set; run `tools/soak month`"));
    text.parse().unwrap_or_else(|_| panic!("{name} is `{text}`, which is no number"))
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes an hour; `make soak PARTS=month` runs it"]
async fn money_data_stakes_and_alerts_hold_for_a_month_of_faults() {
    let started = Instant::now();
    let seed = number_in_environment("SEED");
    let days = number_in_environment("DAYS");
    let wanted_events = std::env::var("EVENTS").unwrap_or_default();
    let schedule = schedule::draw(seed, days as usize, &wanted_events);
    println!("SEED={seed} DAYS={days}");

    let (stage, daemons) = Box::pin(Stage::set_up()).await.unwrap();
    let live_through = async { Month::begin(&stage, daemons).await?.live_through(&schedule).await };
    let record = stage.network.anvil.with_fast_blocks(Box::pin(live_through)).await.unwrap().unwrap();

    println!("{record}");
    println!("SEED={seed} DAYS={days} took {} minutes", started.elapsed().as_secs() / 60);
    let complaints = verdict::complaints(&record);
    assert!(complaints.is_empty(), "SEED={seed} DAYS={days}:\n{}", complaints.join("\n"));
}
