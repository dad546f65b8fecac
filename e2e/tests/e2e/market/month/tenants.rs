//! The tenants of the month. Each product has a tenant of its own, so that its alerts and its bill are its own too.

mod account;
mod crowd;
mod database;
mod function;
mod lease;
mod vault;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail};
use futures::future::{join_all, try_join_all};
use iono_e2e::Network;
use iono_time::unix_now;

use self::account::Account;
use self::crowd::Crowd;
use self::database::Database;
pub(super) use self::database::SNAPSHOT_SECONDS;
use self::function::Function;
use self::lease::Lease;
use self::vault::Vault;
use super::alerts::Alerts;
use super::daemons::Stage;
use super::record::{Bill, Product, Write};

/// A product that takes longer for one use does not work.
const USE_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_PAUSE: Duration = Duration::from_secs(3);

pub(super) struct Tenants {
    pub(super) lease: Lease,
    pub(super) database: Database,
    pub(super) vault: Vault,
    pub(super) function: Function,
    pub(super) crowd: Crowd,
    pub(super) alerts: BTreeMap<Product, Alerts>,
    /// All that the products have acknowledged.
    pub(super) writes: Vec<Write>,
    last_note: u64,
}

impl Tenants {
    /// Each gets its money and starts its product.
    pub(super) async fn arrive(stage: &Stage, indexer: &str) -> Result<Self> {
        let lease = Lease::rent(stage).await.context("the lease")?;
        let function = Function::deploy(stage).await.context("the function")?;
        let database = Database::start(stage, indexer).await.context("the service")?;
        let vault = Vault::create(stage, indexer).await.context("the vault")?;
        let crowd = Crowd::gather(stage).await.context("the crowd")?;
        let alerts = BTreeMap::from([
            (Product::Lease, Alerts::of(&lease.account.iono)),
            (Product::Database, Alerts::of(&database.account.iono)),
            (Product::Vault, Alerts::of(&vault.account.iono)),
            (Product::Function, Alerts::of(&function.account.iono)),
        ]);
        Ok(Self { lease, database, vault, function, crowd, alerts, writes: Vec::new(), last_note: 0 })
    }

    fn accounts(&self) -> impl Iterator<Item = &Account> {
        let keepers =
            [&self.lease.account, &self.database.account, &self.vault.account, &self.function.account];
        keepers.into_iter().chain(&self.crowd.accounts)
    }

    /// Lets each tenant's watcher look once.
    pub(super) async fn look(&mut self) -> Result<()> {
        try_join_all(self.alerts.values_mut().map(Alerts::look)).await.map(drop)
    }

    /// Uses each of these products once, and returns those that have failed.
    pub(super) async fn try_out(&mut self, products: &[Product]) -> BTreeMap<Product, anyhow::Error> {
        self.last_note += 1;
        let note = self.last_note;
        let results = join_all(products.iter().map(|product| self.use_once(*product, note))).await;
        let mut failures = BTreeMap::new();
        for (&product, result) in products.iter().zip(results) {
            match result {
                Err(error) => _ = failures.insert(product, error),
                // A function keeps nothing.
                Ok(()) if product == Product::Function => {}
                Ok(()) => self.writes.push(Write { product, note, at: unix_now() }),
            }
        }
        failures
    }

    async fn use_once(&self, product: Product, note: u64) -> Result<()> {
        let using = async {
            match product {
                Product::Lease => self.lease.write(note).await,
                Product::Database => self.database.write(note).await,
                Product::Vault => self.vault.write(note).await,
                Product::Function => self.function.call(note).await,
            }
        };
        tokio::time::timeout(USE_TIMEOUT, using).await.context("no answer within a minute")?
    }

    /// Uses each product again and again, until it has worked once.
    pub(super) async fn until_all_work(&mut self, limit: Duration) -> Result<()> {
        let started = Instant::now();
        let mut failures = self.try_out(&Product::ALL).await;
        while !failures.is_empty() {
            if started.elapsed() > limit {
                bail!("after {limit:?} these do not work: {failures:#?}");
            }
            tokio::time::sleep(RETRY_PAUSE).await;
            let failed: Vec<Product> = failures.into_keys().collect();
            failures = self.try_out(&failed).await;
        }
        Ok(())
    }

    /// The notes that a product has now.
    pub(super) async fn notes(&self, product: Product) -> Result<BTreeSet<u64>> {
        match product {
            Product::Lease => self.lease.notes().await,
            Product::Database => self.database.notes().await,
            Product::Vault => self.vault.notes().await,
            Product::Function => Ok(BTreeSet::new()),
        }
    }

    /// Ends all products. Payees then have three days to collect what they have earned.
    pub(super) async fn close_all(&self) -> Result<()> {
        self.lease.close().await?;
        self.database.service.down().await?;
        self.close_budgets_and_funds().await
    }

    /// Takes back all money that the payees have left.
    pub(super) async fn withdraw_all(&self) -> Result<()> {
        self.close_budgets_and_funds().await?;
        // One failure must not cancel the others, whose bills would then be wrong too.
        join_all(self.accounts().map(Account::withdraw_all)).await.into_iter().collect()
    }

    pub(super) async fn bills(&self, network: &Network) -> Result<Vec<Bill>> {
        try_join_all(self.accounts().map(|account| account.bill(network))).await
    }

    /// The first call gives notice, and one after the notice returns the rest of the money.
    async fn close_budgets_and_funds(&self) -> Result<()> {
        self.function.close().await?;
        self.database.account.close_funds().await?;
        self.vault.account.close_funds().await
    }
}

/// Reads a list with a note in each line.
fn parse_notes(lines: &str) -> Result<BTreeSet<u64>> {
    lines.lines().map(|line| line.parse().with_context(|| format!("`{line}` is no note"))).collect()
}
