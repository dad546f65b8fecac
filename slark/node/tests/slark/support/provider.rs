//! Providers in the test's process, which answer challenges as real ones do, or not at all.

#[path = "../../../../../crates/lease-api/tests/fake/mod.rs"]
mod fake;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use alloy::primitives::{B256, Bytes, keccak256};
use alloy::signers::SignerSync as _;
use alloy::signers::local::PrivateKeySigner;
use async_trait::async_trait;
use iono_challenge::{Domain, SlotPlan, Target, Task, puzzle_seed};
use iono_lease_api::*;
use iono_primitives::{ProviderId, Resources};
use iono_puzzle::{Puzzle, Solver, VERSION};
use iono_testkit::{ProviderSetup, free_port};
use tokio::sync::Mutex;

use super::{Market, plan};

/// What a provider does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Behaviour {
    /// It solves its puzzles.
    Honest,
    /// It answers, but has no solution.
    Failing,
    /// Nothing listens at its endpoint.
    Silent,
}

/// A registered provider.
pub(crate) struct TestProvider {
    pub(crate) id: ProviderId,
    pub(crate) hot: PrivateKeySigner,
    _server: Option<fake::World>,
}

/// Answers operators.
struct Challenged {
    market: Arc<Market>,
    id: OnceLock<ProviderId>,
    hot: PrivateKeySigner,
    behaviour: Behaviour,
    slot: Mutex<Option<Slot>>,
}

/// The present slot.
struct Slot {
    plan: SlotPlan,
    pin: B256,
    secrets: BTreeMap<u32, B256>,
    solver: Arc<OnceLock<Solver>>,
}

impl TestProvider {
    pub(crate) async fn register(market: &Arc<Market>, behaviour: Behaviour) -> Self {
        let (owner, hot) = (PrivateKeySigner::random(), PrivateKeySigner::random());
        let challenged = Arc::new(Challenged {
            market: market.clone(),
            id: OnceLock::new(),
            hot: hot.clone(),
            behaviour,
            slot: Mutex::default(),
        });
        let server = (behaviour != Behaviour::Silent)
            .then(|| fake::World::with(Limits::default(), Some(challenged.clone())));
        let mut setup = ProviderSetup::new(owner, hot.clone());
        setup.endpoint = format!("127.0.0.1:{}", free_port().unwrap());
        if let Some(server) = &server {
            (setup.endpoint, setup.pin) = (server.endpoint.clone(), server.pin.0);
            // The busiest machine can prove that it has a tenth of a core.
            setup.capacity = Resources { cpu: 100, memory: 64, storage: 64, ..Resources::default() };
        }
        let id = market.net.provider(&setup).await.unwrap();
        challenged.id.set(id).unwrap();
        Self { id, hot, _server: server }
    }
}

impl Challenged {
    /// Runs `act` with the present slot, if that is `number`.
    async fn with<T>(
        &self,
        number: u64,
        act: impl FnOnce(&mut Slot, &Target) -> Result<T, ApiError>,
    ) -> Result<T, ApiError> {
        let unknown = || ApiError::not_found("it is not the present slot, or has no seed yet", "");
        let (market, id) = (&self.market, self.id.get().ok_or_else(unknown)?);
        if market.clock.slot().unwrap() != number {
            return Err(unknown());
        }
        let mut slot = self.slot.lock().await;
        if slot.as_ref().is_none_or(|slot| slot.plan.slot != number) {
            let (plan, network) = plan(&market.net, &market.deployment, number).await.ok_or_else(unknown)?;
            let pin = network.provider(*id).ok_or_else(unknown)?.pin;
            *slot = Some(Slot { plan, pin, secrets: BTreeMap::new(), solver: Arc::default() });
        }
        let slot = slot.as_mut().unwrap();
        let target = slot.plan.targets.get(id).ok_or_else(unknown)?.clone();
        act(slot, &target)
    }

    fn sign(&self, slot: u64, operator: u32, nonce: B256, content: B256) -> Bytes {
        let domain: &Domain = &self.market.deployment.domain;
        let digest = domain.answer_digest(slot, *self.id.get().unwrap(), operator, nonce, content);
        self.hot.sign_hash_sync(&digest).unwrap().as_bytes().to_vec().into()
    }
}

impl Slot {
    /// Solves the puzzle in a thread, as soon as all secrets are here.
    fn solve(&self, id: ProviderId, task: Task) {
        let seed = puzzle_seed(self.plan.seed, id, self.pin, &self.secrets).0;
        let (puzzle, solver) = (Puzzle { version: VERSION, seed, size: task.size }, self.solver.clone());
        std::thread::spawn(move || {
            let solved = Solver::solve(&puzzle, &std::env::temp_dir(), Duration::from_secs(60)).unwrap();
            solver.set(solved).unwrap();
        });
    }
}

#[async_trait]
impl ChallengeService for Challenged {
    async fn heartbeat(&self, request: HeartbeatRequest) -> Result<Heartbeat, ApiError> {
        self.with(request.slot, |_, _| Ok(())).await?;
        let signature = self.sign(request.slot, request.operator, request.nonce, B256::ZERO);
        Ok(Heartbeat {
            signature,
            software: "test 1".into(),
            clock: self.market.clock.now().unwrap() * 1_000,
            load: 0,
        })
    }

    async fn put_secret(&self, slot: u64, operator: u32, secret: B256) -> Result<SecretReceipt, ApiError> {
        self.with(slot, |slot, target| {
            let is_new = slot.secrets.insert(operator, secret).is_none();
            if let Some(task) = target.task
                && is_new
                && slot.secrets.len() == target.members().len()
                && self.behaviour == Behaviour::Honest
            {
                slot.solve(*self.id.get().unwrap(), task);
            }
            Ok(SecretReceipt { accepted: true })
        })
        .await
    }

    async fn challenge(&self, slot: u64) -> Result<ChallengeStatus, ApiError> {
        self.with(slot, |slot, target| {
            let commitment = slot.solver.get().map(|solver| solver.commitment().clone());
            let state = match (self.behaviour, &commitment) {
                (Behaviour::Failing, _) => ChallengeState::Failed,
                (_, Some(_)) => ChallengeState::Ready,
                (_, None) => ChallengeState::Working,
            };
            let size = target.task.map(|task| task.size).unwrap_or_default();
            Ok(ChallengeStatus { state, reason: None, secrets: slot.secrets.clone(), size, commitment })
        })
        .await
    }

    async fn answer(&self, slot: u64, operator: u32, nonce: B256) -> Result<SignedAnswer, ApiError> {
        let solver = self.with(slot, |slot, _| Ok(slot.solver.clone())).await?;
        let answer = tokio::task::spawn_blocking(move || solver.get().map(|solver| solver.answer(nonce.0)));
        let answer = answer.await.unwrap();
        let answer = answer.ok_or_else(|| ApiError::conflict("not_solved", "there is no solution", ""))?;
        let answer = serde_json::to_string(&answer).unwrap();
        let signature = self.sign(slot, operator, nonce, keccak256(&answer));
        Ok(SignedAnswer { answer, signature })
    }

    async fn check_seat(&self, slot: u64, _: u32) -> Result<(), ApiError> {
        self.with(slot, |_, _| Ok(())).await
    }
}
