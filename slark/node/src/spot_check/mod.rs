//! Checks without notice (SB-3): rents from a random provider as any tenant does, tests the lease from the inside, and
//! closes it. A failure brings the provider's next challenge forward.
//!
//! A *challenge* is the regular test of a provider's hardware by the operators that check it.
//! *Leftovers* are the orders and leases of earlier spot checks that are still open.

mod budget;
mod leftovers;
mod request;
mod settings;

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::U256;
use anyhow::{Context as _, Result, bail};
use iono_client::lease::CheckOptions;
use iono_client::order::{Price, ProviderFilter};
use iono_client::{Client, ErrorKind, OrderOptions, PendingOrder};
use iono_primitives::{ProviderId, TokenId};
use iono_slots::sleep;
use iono_time::{Timestamp, days};
use rand::seq::SliceRandom as _;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use self::leftovers::close_leftovers;
pub(crate) use self::settings::Settings;
use crate::calendar::{now, random_time, whole_seconds};
use crate::node::Node;

/// The interval at which the task looks for leftovers and for a spot check that is due.
const POLL: Duration = Duration::from_secs(10);
/// Providers that are tried until one can take the order.
const CANDIDATES: usize = 16;
/// The timeout of a spot check from its order to its result, so that a slow provider cannot keep the lease open.
const CHECK_TIMEOUT: Duration = Duration::from_mins(20);
/// The timeout for closing the lease at shutdown. The next start continues what is left.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// The task that runs spot checks by renting from providers.
struct SpotChecks {
    node: Arc<Node>,
    settings: Settings,
    client: Client,
    /// When the next spot check is due.
    next_at: Timestamp,
}

/// Runs until the token is cancelled.
pub(crate) async fn run(node: Arc<Node>, settings: Settings, token: CancellationToken) {
    let connect = async {
        loop {
            match settings.connect(node.deployment.book.clone(), node.allows_private).await {
                Ok(client) => return client,
                Err(error) => tracing::warn!(%error, "spot checks cannot begin yet; trying again"),
            }
            sleep(POLL).await;
        }
    };
    let Some(client) = token.run_until_cancelled(Box::pin(connect)).await else { return };
    let mut checks = SpotChecks { node, settings, client, next_at: Timestamp::EPOCH };
    let work = async {
        loop {
            if let Err(error) = checks.step().await {
                metrics::counter!("iono_slark_spot_check_errors_total").increment(1);
                tracing::warn!(error = format!("{error:#}"), "a spot check did not finish");
            }
            sleep(POLL).await;
        }
    };
    token.run_until_cancelled(Box::pin(work)).await;
    if !matches!(timeout(SHUTDOWN_TIMEOUT, close_leftovers(&checks.client)).await, Ok(Ok(true))) {
        tracing::warn!("the lease of a spot check may be open; the next start closes it");
    }
}

/// What a spot check has shown about a provider.
enum Finding {
    Passed,
    Failed { why: String },
}

impl SpotChecks {
    /// Ends the leftovers, and runs a spot check if one is due and today's budget allows it.
    async fn step(&mut self) -> Result<()> {
        let have_leftovers_ended = close_leftovers(&self.client).await?;
        if !have_leftovers_ended || now() < self.next_at {
            return Ok(());
        }
        let operator = self.node.current_number().await;
        let Some(operator) = operator.filter(|operator| self.is_member(*operator)) else { return Ok(()) };
        let (token, daily_budget) = self.settings.budget(&self.client).await?;
        let per_day = u32::from(self.settings.per_day.get());
        let max_cost = daily_budget / U256::from(per_day);
        // With four checks a day, the next one comes after 3 to 9 hours.
        let interval = whole_seconds(days(1) / per_day);
        let started_at = now();
        self.next_at = random_time(started_at + interval / 2, started_at + interval * 3 / 2);
        if !budget::spend(&self.node.store, now(), token.asset, max_cost, daily_budget).await? {
            tracing::info!("today's budget for spot checks is used up");
            return Ok(());
        }
        self.rent_and_check(operator, TokenId(token.id), max_cost).await
    }

    /// Runs one spot check, and asks for an early challenge of a provider that fails it.
    async fn rent_and_check(&self, operator: u32, token: TokenId, max_cost: U256) -> Result<()> {
        let (provider, order) = self.place_order(token, max_cost).await?;
        let finding = match timeout(CHECK_TIMEOUT, self.check(order)).await {
            Ok(finding) => finding,
            Err(_) => Ok(Finding::Failed { why: "no result in time".to_owned() }),
        };
        // The lease is closed whatever the check has shown. A failure to close it is returned last.
        let closed = close_leftovers(&self.client).await;
        let (result, failure) =
            match finding.with_context(|| format!("provider {provider} was not checked"))? {
                Finding::Passed => ("passed", None),
                Finding::Failed { why } => ("failed", Some(why)),
            };
        metrics::counter!("iono_slark_spot_checks_total", "result" => result).increment(1);
        tracing::info!(%provider, result, failure, "a spot check has ended");
        if failure.is_some() {
            request::request_challenge(&self.node, operator, provider).await?;
        }
        closed.map(drop)
    }

    /// Whether the operator is in the present set: only then it can ask for a challenge.
    fn is_member(&self, operator: u32) -> bool {
        let state = self.node.state.borrow();
        let set = state.network.operators.set_at(self.node.calendar().era_at(state.time));
        set.is_some_and(|set| set.member(operator).is_some())
    }

    /// Orders from the first of some random providers that can take it, for at most `limit`.
    async fn place_order(&self, token: TokenId, limit: U256) -> Result<(ProviderId, PendingOrder)> {
        let mut providers: Vec<ProviderId> = {
            let network = &self.node.state.borrow().network;
            let active =
                network.providers().filter(|(_, listed)| listed.is_active() && !listed.standing.suspended);
            active.map(|(id, _)| id).collect()
        };
        providers.shuffle(&mut rand::rng());
        for provider in providers.into_iter().take(CANDIDATES) {
            let options = OrderOptions {
                price: Price { token: Some(token.to_string()), ..Price::default() },
                providers: ProviderFilter::Allowed(vec![provider.0]),
                ..OrderOptions::default()
            };
            match self.client.place_order_within(&self.settings.manifest, &options, limit).await {
                // Nothing was sent.
                Err(error) if error.kind == ErrorKind::NoMatch => {}
                placed => return Ok((provider, placed.context("cannot order spot_checks.manifest")?)),
            }
        }
        bail!("no provider was found that can take spot_checks.manifest; ask for less in it")
    }

    /// Waits for the lease, and tests it. An error means that the check shows nothing about the provider.
    async fn check(&self, order: PendingOrder) -> Result<Finding> {
        let lease = match order.wait().await {
            Ok(deployed) => self.client.lease(deployed.lease),
            // A workload that does not start may be the manifest's fault.
            Err(error) if error.kind == ErrorKind::Provider => {
                return Ok(Finding::Failed { why: error.message });
            }
            Err(error) => return Err(error.into()),
        };
        match lease.check(&CheckOptions { percent: self.settings.percent, ..CheckOptions::default() }).await {
            Ok(checked) if checked.missing.is_empty() => Ok(Finding::Passed),
            Ok(checked) => Ok(Finding::Failed { why: format!("it lacks {}", checked.missing.join(", ")) }),
            Err(error) if matches!(error.kind, ErrorKind::Provider | ErrorKind::Workload) => {
                Ok(Finding::Failed { why: error.message })
            }
            Err(error) => Err(error.into()),
        }
    }
}
