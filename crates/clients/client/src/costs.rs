//! What an account has paid for leases, jobs, services, storage, the VPN, functions and gas, read from the chain.
//!
//! A cost is money that has gone to somebody else, or that a lease owes for time that has passed. Deposits, reserves and
//! budgets are still the account's.
//!
//! The modules below each add one kind of cost to a `Ledger`. What the RPC cannot give exactly is noted there as a
//! [`Gap`], which the report shows.

mod calls;
mod csv;
mod day;
mod forfeits;
mod funds;
mod gas;
mod keys;
mod ledger;
mod own_logs;
mod rent;
mod report;
mod window;

use alloy::primitives::B256;
use iono_error::{Error, ErrorKind, Result};
use iono_transactor::dollar_rates::DollarRates;

pub use self::day::Day;
pub use self::ledger::{Gap, Service};
use self::ledger::{Ledger, Subject};
use self::own_logs::Payer;
pub use self::rent::LeaseBill;
pub use self::report::{CostDollars, CostReport, CostRow, CostTotal, Grouping};
use crate::client::Client;

/// Where a period begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Since {
    /// The period begins at the market's launch.
    Launch,
    /// The period begins with this day.
    Day(Day),
    /// The period has this number of days.
    LastDays(u32),
}

/// An account's costs in a period.
#[derive(Debug, Clone)]
pub struct Costs {
    ledger: Ledger,
    rates: DollarRates,
    by_kind: bool,
}

impl Client {
    /// The account's costs up to and including a day, or until now.
    pub async fn costs(&self, since: Since, until: Option<Day>) -> Result<Costs> {
        let payer = Payer::new(self, self.address().await?);
        // All state is read before any logs, since nodes keep that of the head only for 128 blocks.
        let (rentals, mut window) = rent::Rentals::read(self).await?;

        // The period, by the chain's clock.
        let until = until.unwrap_or(Day::of(window.now));
        let since = match since {
            Since::Launch => None,
            Since::Day(day) => Some(day),
            Since::LastDays(days) => Some(until.minus_days(days.saturating_sub(1))),
        };
        if let Some(since) = since.filter(|since| *since > until) {
            let message = format!("the period begins on {since}, after its end on {until}");
            return Err(Error::new(ErrorKind::Usage, message).hint("name an earlier day with --since"));
        }

        // The rest of the state: the funds of vaults and VPN passes, and the spending keys.
        let funds = funds::of(self.chain(), payer.account).await?;
        let keys = self.usable_spending_keys().await?;
        window.narrow(since, until).await?;
        let mut ledger = Ledger::new(since, until);
        let paid_by_funds = funds::paid_in_period(&funds, &window).await;

        // The order matters: keys and functions rename the leases that `rent` has entered, and gas counts only for
        // subjects that the ledger has already.
        rent::add(self, rentals, &keys, &window, &mut ledger).await?;
        keys::label(&keys, &mut ledger).await?;
        funds::add(&funds, paid_by_funds, &window, &mut ledger).await?;
        calls::add(&payer, &window, &mut ledger).await?;
        let signers = keys::signers(&payer, &keys, &window).await?;
        let purposes = gas::Purposes { window: &window, funds: &funds, keys: &keys, signers: &signers };
        gas::add(self, &payer, &purposes, &mut ledger).await?;
        Ok(Costs { ledger, rates: self.dollar_rates().await?, by_kind: false })
    }
}

impl Costs {
    /// Counts a lease as a part of a job. The chain knows no jobs.
    pub fn name_job(&mut self, lease: u64, name: &str) {
        self.ledger.rename(Subject::Lease(lease), Service::Job, name);
    }

    /// Shows a fund by the name of its vault. The chain has only the hash of that name.
    pub fn name_vault(&mut self, fund: B256, name: &str) {
        self.ledger.rename(Subject::Fund(fund), Service::Storage, name);
    }

    /// Whether a service has cost anything.
    pub fn has(&self, service: Service) -> bool {
        self.ledger.entries().any(|entry| entry.label.service == service || entry.coarse_service() == service)
    }

    /// Gives each [kind](CostRow::kind) rows of its own, beside what the [`Grouping`] tells apart.
    pub fn group_by_kind(&mut self) {
        self.by_kind = true;
    }

    /// Adds the costs up in rows.
    pub fn report(&self, grouping: Grouping) -> Result<CostReport> {
        CostReport::new(&self.ledger, &self.rates, grouping, self.by_kind)
    }
}
