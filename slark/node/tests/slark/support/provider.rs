//! Providers in the test's process, which answer challenges as real ones do, or not at all.

#[path = "../../../../../crates/market/lease-api/tests/fake/mod.rs"]
mod fake;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use alloy::primitives::{B256, Bytes, keccak256};
use alloy::signers::SignerSync as _;
use alloy::signers::local::PrivateKeySigner;
use async_trait::async_trait;
use iono_bindings::IChallengeRules;
use iono_challenge::{Domain, MIN_SPEED, SlotPlan, Target, Task, puzzle_seed};
use iono_lease_api::*;
use iono_primitives::{ProviderId, Resources};
use iono_puzzle::{Puzzle, Solver, VERSION};
use iono_puzzle_client::RoundError;
use iono_testkit::{ProviderSetup, free_port, machine};
use tokio::sync::Mutex;

use super::rounds::{Conduct, RoundSolver};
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
    /// It has a speed, and answers rounds.
    InRounds(Conduct),
}

/// A registered provider that answers challenges as its [`Behaviour`] says.
pub(crate) struct ScriptedProver {
    pub(crate) id: ProviderId,
    pub(crate) hot: PrivateKeySigner,
    server: Option<fake::World>,
}

/// Answers operators.
struct Challenged {
    market: Arc<Market>,
    id: OnceLock<ProviderId>,
    hot: PrivateKeySigner,
    behaviour: Behaviour,
    slot: Mutex<Option<Slot>>,
    /// The first whose proofs were asked for.
    first_round: OnceLock<u32>,
}

/// The present slot.
struct Slot {
    plan: SlotPlan,
    pin: B256,
    secrets: BTreeMap<u32, B256>,
    solver: Arc<OnceLock<Solver>>,
    rounds: Option<Arc<RoundSolver>>,
}

impl ScriptedProver {
    pub(crate) async fn register(market: &Arc<Market>, behaviour: Behaviour) -> Self {
        Self::register_with(market, behaviour, |capacity| capacity).await
    }

    pub(crate) fn server(&self) -> &Server {
        self.server.as_ref().and_then(|world| world.server.as_ref()).unwrap()
    }

    /// [`ScriptedProver::register`] with a changed capacity.
    pub(crate) async fn register_with(
        market: &Arc<Market>,
        behaviour: Behaviour,
        change: fn(Resources) -> Resources,
    ) -> Self {
        let (owner, hot) = (PrivateKeySigner::random(), PrivateKeySigner::random());
        let challenged = Arc::new(Challenged {
            market: market.clone(),
            id: OnceLock::new(),
            hot: hot.clone(),
            behaviour,
            slot: Mutex::default(),
            first_round: OnceLock::new(),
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
        if let Behaviour::InRounds(conduct) = behaviour {
            setup.capacity.cpu = conduct.millicores();
        }
        setup.capacity = change(setup.capacity);
        let id = market.net.provider(&setup).await.unwrap();
        if let Behaviour::InRounds(_) = behaviour {
            let call = IChallengeRules::registerSpeedCall { provider: id.into(), speed: MIN_SPEED };
            market.net.send(&hot, market.net.book.challenge_rules.unwrap(), call).await.unwrap();
        }
        challenged.id.set(id).unwrap();
        Self { id, hot, server }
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
            *slot = Some(Slot { plan, pin, secrets: BTreeMap::new(), solver: Arc::default(), rounds: None });
        }
        let slot = slot.as_mut().unwrap();
        let target = slot.plan.targets.get(id).ok_or_else(unknown)?.clone();
        act(slot, &target)
    }

    async fn rounds(&self, slot: u64) -> Result<Arc<RoundSolver>, ApiError> {
        self.with(slot, |slot, _| slot.rounds.clone().ok_or(missed(RoundError::Missed))).await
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
            if let Behaviour::InRounds(conduct) = self.behaviour
                && let Some((task, terms)) = target.task.zip(target.terms).filter(|_| is_new)
            {
                let seed = puzzle_seed(slot.plan.seed, *self.id.get().unwrap(), slot.pin, &slot.secrets);
                slot.rounds = Some(RoundSolver::start(conduct, seed, task.size, terms));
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
                (Behaviour::InRounds(_), _) => ChallengeState::Ready,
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
        let answer = tokio::task::spawn_blocking(move || {
            machine::prefer_this_thread().unwrap();
            solver.get().map(|solver| solver.answer(nonce.0))
        });
        let answer = answer.await.unwrap();
        let answer = answer.ok_or_else(|| ApiError::conflict("not_solved", "there is no solution", ""))?;
        let answer = serde_json::to_string(&answer).unwrap();
        let signature = self.sign(slot, operator, nonce, keccak256(&answer));
        Ok(SignedAnswer { answer, signature })
    }

    async fn check_seat(&self, slot: u64, _: u32) -> Result<(), ApiError> {
        self.with(slot, |_, _| Ok(())).await
    }

    async fn authenticate(&self, slot: u64, operator: u32, signature: Option<&[u8]>) -> Result<(), ApiError> {
        let (_, network) = plan(&self.market.net, &self.market.deployment, slot).await.unwrap();
        let digest = self.market.deployment.domain.seat_digest(slot, *self.id.get().unwrap(), operator);
        let signature = iono_bls::Signature::from_bytes(signature.unwrap()).unwrap();
        assert!(signature.verify(digest.as_slice(), &network.operators.operator(operator).unwrap().key));
        Ok(())
    }

    async fn join_round(&self, slot: u64, operator: u32) -> Result<OpenRound, ApiError> {
        let (round, parts) = self.rounds(slot).await?.rounds.join(operator).await.map_err(missed)?;
        Ok(OpenRound { round, parts })
    }

    async fn ask_round(
        &self,
        slot: u64,
        operator: u32,
        round: u32,
        nonce: B256,
    ) -> Result<SignedAnswer, ApiError> {
        let walks = self.rounds(slot).await?.rounds.ask(round, operator, nonce.0).await.map_err(missed)?;
        Ok(SignedAnswer { answer: walks.claims.clone(), signature: Bytes::new() })
    }

    async fn round_work(&self, slot: u64, operator: u32, round: u32) -> Result<SignedAnswer, ApiError> {
        let progress = self.rounds(slot).await?.rounds.finished(round, operator).await.map_err(missed)?;
        let answer = progress.work.unwrap().claims.clone();
        Ok(SignedAnswer {
            signature: self.sign(slot, operator, progress.nonces[&operator].into(), keccak256(&answer)),
            answer,
        })
    }

    async fn part_proof(
        &self,
        slot: u64,
        operator: u32,
        round: u32,
        part: usize,
    ) -> Result<PartProof, ApiError> {
        let progress = self.rounds(slot).await?.rounds.finished(round, operator).await.map_err(missed)?;
        if self.behaviour == Behaviour::InRounds(Conduct::Withholds)
            && round == *self.first_round.get_or_init(|| round)
        {
            return Err(missed(RoundError::Missed));
        }
        let [walk, work] = [progress.walks, progress.work].map(|answer| answer.unwrap().proofs[part].clone());
        Ok(PartProof { walk, work })
    }
}

fn missed(error: RoundError) -> ApiError {
    ApiError::conflict("missed_round", error.to_string(), "")
}
