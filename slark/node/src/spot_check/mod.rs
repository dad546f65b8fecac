//! Checks without notice (SB-3): rents from a random provider as any tenant does, tests the lease from the inside, and
//! closes it. A failure brings the provider's next challenge forward.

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
    let Some(client) = token.run_until_cancelled(connect).await else { return };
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
    token.run_until_cancelled(work).await;
    if !matches!(timeout(SHUTDOWN_TIMEOUT, close_leftovers(&checks.client)).await, Ok(Ok(true))) {
        tracing::warn!("the lease of a spot check may be open; the next start closes it");
    }
}

impl SpotChecks {
    async fn step(&mut self) -> Result<()> {
        if !close_leftovers(&self.client).await? || now() < self.next_at {
            return Ok(());
        }
        let operator = self.node.current_number().await;
        let Some(operator) = operator.filter(|operator| self.is_member(*operator)) else { return Ok(()) };
        let (token, daily) = self.settings.budget(&self.client).await?;
        let per_day = u32::from(self.settings.per_day.get());
        let limit = daily / U256::from(per_day);
        let interval = whole_seconds(days(1) / per_day);
        let started_at = now();
        self.next_at = random_time(started_at + interval / 2, started_at + interval * 3 / 2);
        if !budget::spend(&self.node.store, now(), token.asset, limit, daily).await? {
            tracing::info!("today's budget for spot checks is used up");
            return Ok(());
        }
        let (provider, order) = self.place_order(TokenId(token.id), limit).await?;
        let failure = timeout(CHECK_TIMEOUT, self.check(order)).await;
        let failure = failure.unwrap_or_else(|_| Ok(Some("no result in time".to_owned())));
        let closed = close_leftovers(&self.client).await;
        let failure = failure.with_context(|| format!("provider {provider} was not checked"))?;
        let result = if failure.is_some() { "failed" } else { "passed" };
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

    /// How the provider has failed, if it has; an error when the check shows nothing about it.
    async fn check(&self, order: PendingOrder) -> Result<Option<String>> {
        let lease = match order.wait().await {
            Ok(deployed) => self.client.lease(deployed.lease),
            // A workload that does not start may be the manifest's fault.
            Err(error) if error.kind == ErrorKind::Provider => return Ok(Some(error.message)),
            Err(error) => return Err(error.into()),
        };
        match lease.check(&CheckOptions { percent: self.settings.percent, ..CheckOptions::default() }).await {
            Ok(checked) if checked.missing.is_empty() => Ok(None),
            Ok(checked) => Ok(Some(format!("it lacks {}", checked.missing.join(", ")))),
            Err(error) if matches!(error.kind, ErrorKind::Provider | ErrorKind::Workload) => {
                Ok(Some(error.message))
            }
            Err(error) => Err(error.into()),
        }
    }
}
