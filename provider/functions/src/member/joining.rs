//! Compares the lease with the definition, gets the runner ready, and joins.

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::U256;
use iono_bindings::IFunctionBook;
use iono_functions::contract::{JOIN_GAS, is_current, report_gas};
use iono_functions::definition::{Code, Definition};
use iono_functions::manifest::secrets_if_equal;
use iono_functions::standing::Standing;
use iono_rounds::Call;

use super::Member;
use crate::workload::Workload;

/// Between two looks at the runner: before it is ready, and afterwards.
const POLL: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(5));
/// After a refusal, or a failed transaction. It grows up to twelve times while they last.
const RETRY: Duration = Duration::from_secs(5);
/// Seconds for which flags, bond and source are not read again.
const STANDING_LIFE: u64 = 300;

/// Why a node does not serve.
enum Obstacle {
    /// It will not.
    Refusal(String),
    /// It cannot yet.
    Waiting(String),
    /// Its transaction has failed.
    Failure(String),
}

impl Member {
    pub(super) async fn prepare(&self) {
        let mut failures = 0_u32;
        loop {
            let result = self.prepare_once().await;
            let has_failed = matches!(result, Err(Obstacle::Refusal(_) | Obstacle::Failure(_)));
            failures = if has_failed { failures.saturating_add(1) } else { 0 };
            let retry = RETRY * (failures / 6).clamp(1, 12);
            let wait = {
                let mut status = self.status.lock();
                let (refusal, waiting, wait) = match result {
                    Ok(()) => (None, None, POLL.1),
                    Err(Obstacle::Refusal(why)) => (Some(why), None, retry),
                    Err(Obstacle::Failure(why)) => (None, Some(why), retry),
                    Err(Obstacle::Waiting(what)) => (None, Some(what), POLL.0),
                };
                if let Some(why) = refusal.as_ref().filter(|_| status.refusal != refusal) {
                    tracing::info!(version = %self.version, why, "not serving a function");
                }
                (status.refusal, status.waiting) = (refusal, waiting);
                wait
            };
            tokio::time::sleep(wait).await;
        }
    }

    async fn prepare_once(&self) -> Result<(), Obstacle> {
        let ready = self.prepare_runner().await;
        self.status.lock().is_ready = ready.is_ok();
        let (definition, state) = (ready?, self.state());
        let key = state.record.nodes[self.me].key;
        if key == self.context.key.address() || state.record.endsAt != 0 {
            return Ok(());
        }
        if !key.is_zero() {
            return Err(Obstacle::Refusal("the provider has another hot key now".to_owned()));
        }
        self.check_terms(definition).await?;
        if definition.code == Code::Database
            && self
                .workload()
                .is_some_and(|workload| *workload.applied.borrow() < Call::count_of(state.info.log))
        {
            return Err(Obstacle::Waiting("replays the database's writes".to_owned()));
        }
        let join = IFunctionBook::joinCall { version: self.version, node: U256::from(self.me) };
        match self.context.send(&format!("join:{}", self.version), *self.context.book.address(), join).await {
            Ok(()) => {
                tracing::info!(version = %self.version, lease = %self.lease, "joined a function");
                Ok(())
            }
            Err(error) if error.revert_code() == Some("FunctionBook_NotEligible") => {
                Err(Obstacle::Refusal(error.to_string()))
            }
            Err(error) => Err(Obstacle::Failure(format!("cannot join yet: {error}"))),
        }
    }

    async fn prepare_runner(&self) -> Result<&Definition, Obstacle> {
        let definition = self.definition.as_ref().map_err(|why| Obstacle::Refusal(why.clone()))?;
        let workload = self.allowed_workload(definition).await;
        *self.workload.write() = workload.as_ref().ok().cloned();
        let workload = workload?;
        let status = workload.runner.status().await;
        let status = status.map_err(|error| Obstacle::Waiting(format!("waits for its runner: {error}")))?;
        {
            let mut shown = self.status.lock();
            (shown.missing, shown.checkpoints) = (status.missing.clone(), status.checkpoints);
        }
        if let Some(problem) = status.problem {
            return Err(Obstacle::Refusal(format!("the code cannot run: {problem}")));
        }
        for file in &status.missing {
            if !self.fetch(&workload, file, |other| !other.missing.contains(file)).await {
                return Err(Obstacle::Waiting("waits for its files".to_owned()));
            }
        }
        if status.is_ready { Ok(definition) } else { Err(Obstacle::Waiting("prepares the code".to_owned())) }
    }

    /// SS-11.
    async fn allowed_workload(&self, definition: &Definition) -> Result<Arc<Workload>, Obstacle> {
        let (standing, state, now) = (self.standing().await?, self.state(), self.context.now());
        if let Some(activity) = standing.flag() {
            return Err(Obstacle::Refusal(format!("the function is flagged for {activity}")));
        }
        let (host, workload) = (&self.context.host, self.open_workload(definition).await?);
        let spon_price = host.view().tokens.first().map_or(0, |word| word.price);
        let is_trusted = standing.is_trusted(now.saturating_sub(state.info.createdAt), spon_price);
        workload.relay(definition, &host.config().functions, is_trusted, is_current(&state.record, now));
        Ok(workload)
    }

    /// While the chain cannot be read, the last one counts.
    async fn standing(&self) -> Result<Standing, Obstacle> {
        let (context, now, known) = (&self.context, self.context.now(), self.standing.lock().clone());
        if let Some((_, standing)) = known.clone().filter(|(at, _)| now < at + STANDING_LIFE) {
            return Ok(standing);
        }
        match Standing::read(context.rpc.provider(), context.host.reader.address_book(), &self.state().record)
            .await
        {
            Ok(standing) => Ok(self.standing.lock().insert((now, standing)).1.clone()),
            Err(error) => known.map(|(_, standing)| standing).ok_or(Obstacle::Failure(error.message)),
        }
    }

    async fn open_workload(&self, definition: &Definition) -> Result<Arc<Workload>, Obstacle> {
        let (context, host) = (&self.context, &self.context.host);
        if !self.has_lease(None) {
            return Err(Obstacle::Waiting("has no active lease".to_owned()));
        }
        let sent = host
            .manifests
            .get(self.lease)
            .await
            .ok()
            .flatten()
            .filter(|sent| self.has_lease(Some(sent.hash())));
        let sent = sent.ok_or_else(|| Obstacle::Waiting("waits for its manifest".to_owned()))?;
        // A sealed manifest is never replaced.
        if let Some(workload) = self.workload() {
            return Ok(workload);
        }
        if secrets_if_equal(self.function, definition, sent.manifest()).is_none() {
            return Err(Obstacle::Refusal("the lease's manifest is not that of the definition".to_owned()));
        }
        let mut all = context.workloads.lock();
        all.retain(|_, workload| workload.strong_count() != 0);
        Ok(all.get(&self.lease).and_then(std::sync::Weak::upgrade).unwrap_or_else(|| {
            let new = Arc::new(Workload::new(Arc::clone(&host.runtime), self.lease));
            all.insert(self.lease, Arc::downgrade(&new));
            new
        }))
    }

    /// Rent pays for the machine, so only gas can cost a node more than it gets.
    async fn check_terms(&self, definition: &Definition) -> Result<(), Obstacle> {
        let (state, context) = (self.state(), &self.context);
        let (terms, token) = (&state.record.terms, state.info.token);
        let unknown = |error: anyhow::Error| Obstacle::Waiting(format!("waits for prices: {error}"));
        let refuse = |why: String| Err(Obstacle::Refusal(why));
        if !context.host.config().functions.enabled {
            return refuse("this provider offers no functions".to_owned());
        }
        if u64::from(terms.timeout) < definition.round_time().as_secs() {
            return refuse("the deadline leaves no time for a round".to_owned());
        }
        let rate = self.split.gross(context.value_of(U256::from(10_u64.pow(18)), token).map_err(unknown)?);
        if U256::from(terms.gasRate) < rate {
            return refuse(format!("it needs {rate} units for a native token; raise `prices.native`"));
        }
        let report = report_gas(terms.callbackGas, state.record.nodes.len(), 0);
        if U256::from(terms.gasCap) < self.gas_cost(report).await.map_err(unknown)? {
            return refuse("`max_gas_price` is below the present gas price".to_owned());
        }
        if U256::from(terms.joinFee) < self.gas_cost(JOIN_GAS).await.map_err(unknown)? / U256::from(2) {
            return refuse("the fee for joining is below its gas".to_owned());
        }
        Ok(())
    }
}
