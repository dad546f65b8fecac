//! What the page may do with the key of `iono`. All that pays counts against the limit, and nothing here withdraws,
//! sends, stakes or gives another account rights.

use std::sync::Arc;

use iono_client::lease::Change;
use iono_client::{Error, ErrorContext as _, ErrorKind, Event, Level, Result};
use iono_operations::{
    DownOptions, ExtendRequest, LeaseRequest, ManifestInput, Operations, RateRequest, RestartRequest,
    ResumeRequest, ScaleRequest, ServiceRequest, TakeSnapshotRequest, UpdateRequest, VaultChoice,
};
use iono_primitives::Region;
use serde::Deserialize;
use serde_json::Value;

use super::action::{FAUCET_TOKENS, is_unknown_action};
use super::job::Job;
use super::portal::document;
use super::spending_keys;

/// An action with its choices. Amounts are whole tokens, and times are seconds.
#[derive(Deserialize)]
#[serde(tag = "action", rename_all = "snake_case", deny_unknown_fields)]
pub(super) enum KeyAction {
    Deploy(NewLease),
    Update { lease: u64, manifest: ManifestInput, max_rate: Option<String> },
    Extend { lease: u64, duration: u32 },
    Close { lease: u64 },
    Cancel { order: u64 },
    Restart { lease: u64 },
    Rate { lease: u64, stars: u8 },
    Faucet { token: Option<String> },
    StartService { name: String, service: Box<ServiceRequest> },
    ScaleService { name: String, replicas: String },
    EndService { name: String },
    StopJob { job: String },
    ResumeJob { job: String, budget: String },
    CancelJob { job: String },
    TakeSnapshot { lease: u64, vault: Option<String> },
    RemoveSnapshot { series: String, number: u32, vault: Option<String> },
    RevokeSpendingKey { name: String },
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NewLease {
    manifest: ManifestInput,
    name: Option<String>,
    /// The payment token, which has to be the token of the limit.
    token: Option<String>,
    max_rate: Option<String>,
    duration: Option<u32>,
    region: Option<Region>,
    #[serde(default)]
    verified: bool,
    /// The snapshot that fills the lease's volumes.
    snapshot: Option<String>,
    vault: Option<String>,
}

impl KeyAction {
    /// Reads a request. Wrong input is refused here, before a job exists.
    pub(super) fn parse(request: &Value) -> Result<Self> {
        match Self::deserialize(request) {
            Err(error) if is_unknown_action(&error) => {
                Err(Error::new(ErrorKind::Refused, "the portal uses the key of `iono` only to rent").hint(
                    "do this in the terminal, or start the portal without a limit and use a browser wallet",
                ))
            }
            parsed => parsed.or_fail(ErrorKind::Usage, "this cannot be done"),
        }
    }

    pub(super) async fn run(self, operations: Arc<Operations>, job: Arc<Job>) -> Result<Value> {
        match self {
            Self::Deploy(lease) => lease.rent(&operations, job).await,
            Self::Update { lease, manifest, max_rate } => {
                let request =
                    UpdateRequest { manifest: Some(manifest), max_rate, ..UpdateRequest::default() };
                let updated = operations.update_lease(lease, request).await?;
                if let Some(Change { problem: Some(problem), .. }) = &updated.change {
                    job.say(Level::Warning, problem.to_string());
                }
                document(updated)
            }
            Self::Extend { lease, duration } => {
                document(operations.extend_lease(lease, ExtendRequest { seconds: duration }).await?)
            }
            Self::Close { lease } => document(operations.close_lease(lease).await?),
            Self::Cancel { order } => {
                operations.give_up(order).await?;
                document(serde_json::json!({ "order": order }))
            }
            Self::Restart { lease } => {
                document(operations.restart_lease(lease, RestartRequest::default()).await?)
            }
            Self::Rate { lease, stars } => {
                document(operations.rate_lease(lease, RateRequest { stars: stars.min(5) }).await?)
            }
            Self::Faucet { token } => {
                document(operations.client().faucet(FAUCET_TOKENS, token.as_deref()).await?)
            }
            Self::StartService { name, service } => {
                require_free_name(&operations, &name).await?;
                let started = operations.start_service(&name, *service).await?;
                warn(&job, &started.status.warnings);
                document(started)
            }
            Self::ScaleService { name, replicas } => {
                let request = ScaleRequest { replicas, no_wait: true };
                document(operations.scale_service(&name, request).await?)
            }
            Self::EndService { name } => {
                let ended = operations.end_service(&name, DownOptions::default()).await?;
                job.say(Level::Note, format!("{} {} are back in your account", ended.returned, ended.token));
                warn(&job, &ended.warnings);
                document(ended)
            }
            Self::StopJob { job } => document(operations.stop_job(&job).await?),
            Self::ResumeJob { job, budget } => {
                let request = ResumeRequest { budget: Some(budget), only_fetch: false };
                document(operations.resume_job(&job, request).await?)
            }
            Self::CancelJob { job } => document(operations.cancel_job(&job).await?),
            Self::TakeSnapshot { lease, vault } => {
                let request = TakeSnapshotRequest { vault, ..TakeSnapshotRequest::default() };
                let taken = operations.take_snapshot(lease, request).await?;
                job.say(Level::Note, format!("the snapshot {} is stored", taken.stored.snapshot));
                warn(&job, &taken.warnings);
                document(taken)
            }
            Self::RemoveSnapshot { series, number, vault } => {
                document(operations.remove_snapshot(&series, number, VaultChoice { vault }).await?)
            }
            Self::RevokeSpendingKey { name } => spending_keys::revoke(operations.client(), &name).await,
        }
    }
}

impl NewLease {
    async fn rent(self, operations: &Operations, job: Arc<Job>) -> Result<Value> {
        let Self { manifest, name, token, max_rate, duration, region, verified, snapshot, vault } = self;
        let limited_token = operations.spending().token;
        if let Some(other) = token.filter(|token| *token != limited_token) {
            let why = format!("the portal's limit is in {limited_token}, so it cannot pay in {other}");
            return Err(Error::new(ErrorKind::Usage, why));
        }
        let request = LeaseRequest {
            manifest: Some(manifest),
            name,
            max_rate,
            duration,
            region,
            verified,
            snapshot,
            vault,
            ..LeaseRequest::default()
        };
        // Another lease that is still starting may be a job's, and the page lists it anyway.
        let report = move |event: &Event| {
            if !matches!(event, Event::FoundUnfinished { .. }) {
                job.report(event);
            }
        };
        document(operations.rent_with_progress(request, Box::new(report)).await?)
    }
}

/// Refuses the name of a service that runs. The form of a new service must not replace one that runs.
async fn require_free_name(operations: &Operations, name: &str) -> Result<()> {
    if operations.services(false).await?.iter().all(|service| service.name != name) {
        return Ok(());
    }
    let why = format!("you have a service named {name} already");
    Err(Error::new(ErrorKind::Usage, why).hint("choose another name, or end that service first"))
}

fn warn(job: &Job, warnings: &[String]) {
    for warning in warnings {
        job.say(Level::Warning, warning.clone());
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_key_moves_no_money_out_and_gives_nobody_rights() {
        for action in [
            "withdraw",
            "delegate",
            "add_spending_key",
            "fill_spending_key",
            "delegate_stake",
            "swap",
            "fill_budget",
            "buy_pass",
            "buy_license",
            "resume",
        ] {
            let refusal = KeyAction::parse(&json!({ "action": action })).err().unwrap();
            assert_eq!(refusal.kind, ErrorKind::Refused, "{action}");
        }
        assert!(KeyAction::parse(&json!({ "action": "close", "lease": 1 })).is_ok());
        assert_eq!(KeyAction::parse(&json!({ "action": "close" })).err().unwrap().kind, ErrorKind::Usage);
    }
}
