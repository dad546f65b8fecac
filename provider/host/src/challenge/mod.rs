//! Answers the challenges of Slark operators, who check that a provider has what it registered and is online
//! (SP-30, SP-40).
//!
//! A slot of the calendar goes like this:
//!
//! 1. `follow` derives the slot's plan from the chain, as the operators do, and takes this provider's part of it:
//!    its [`assignment`].
//! 2. `service` accepts the secrets of operators with a seat, and stores them (`slot`, [`record`]).
//! 3. `work` takes the asked room from what is free ([`HostNode::challenge_room`]), starts a [`container`] of that
//!    size, and has the program in it solve the puzzle. A lease that needs the room ends the challenge.
//!    A provider with a speed splits its task among its machines and [`light_nodes`] (`parts`, `round`).
//! 4. The operators ask about the solution. The hot key signs each answer.
//!
//! [`trial`] runs a challenge without operators, and [`gateway_check`] one for the gateway of a light node.

pub mod assignment;
mod backfill;
pub mod container;
mod follow;
pub mod gateway_check;
mod history;
mod interruption;
pub mod light_nodes;
mod measured_speed;
mod part_checks;
mod parts;
pub mod record;
mod round;
mod service;
mod slot;
pub mod trial;
mod work;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use alloy::primitives::{B256, Bytes};
use alloy::signers::SignerSync as _;
use alloy::signers::local::PrivateKeySigner;
use anyhow::Result;
use async_trait::async_trait;
use backfill::BackfillPriority;
use follow::ChainFollower;
use iono_chain::{Follower, Rpc};
use iono_database::SharedStore;
use iono_runtime::Runtime;
use iono_slots::{Deployment, now};
use iono_tasks::Backoff;
use light_nodes::LightNodeSolvers;
use parking_lot::RwLock;
use record::{ChallengeReport, latest};
use slot::ActiveSlot;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::node::HostNode;

/// Wait before the deployment's rules are read again.
const RETRY: Backoff = Backoff::constant(Duration::from_secs(5));

/// Opens the container engine for challenges. Their containers have an owner of their own ([`container::owner`]),
/// so that they are no leases for anybody. It is only open while a challenge runs, since a runtime watches its
/// engine.
#[async_trait]
pub trait ChallengeEngine: Send + Sync {
    /// Opens the engine.
    ///
    /// # Errors
    /// When its settings cannot be used.
    async fn open(&self) -> Result<Arc<dyn Runtime>>;
}

/// Answers the challenges of one provider.
pub struct Challenges {
    node: Arc<HostNode>,
    engine: Arc<dyn ChallengeEngine>,
    light_nodes: Option<Arc<dyn LightNodeSolvers>>,
    /// The speed that the last round suggests to register.
    speed: watch::Sender<Option<u32>>,
    /// Signs the answers.
    hot_key: PrivateKeySigner,
    /// What the chain says about challenges, and this provider's records of them. It can be lost.
    store: SharedStore,
    /// The market's contracts and rules for challenges, once the chain has answered.
    deployment: OnceLock<Arc<Deployment>>,
    /// The present slot, once its plan is known.
    current: RwLock<Option<Arc<ActiveSlot>>>,
    token: CancellationToken,
}

impl Challenges {
    /// Opens the store for challenges; `None` when the market has none. That store is not the one of the leases, which
    /// drops old logs.
    ///
    /// # Errors
    /// When the store cannot be opened.
    pub async fn open(
        node: &Arc<HostNode>,
        engine: Arc<dyn ChallengeEngine>,
        light_nodes: Option<Arc<dyn LightNodeSolvers>>,
        hot_key: PrivateKeySigner,
        token: CancellationToken,
    ) -> Result<Option<Arc<Self>>> {
        let book = node.reader.address_book();
        if book.slark_registry.is_none() || book.challenge_manager.is_none() {
            return Ok(None);
        }
        let path = node.config().data_dir.join("challenges.db");
        let store = iono_database::connect(&format!("sqlite:{}", path.display()), "challenges").await?;
        Ok(Some(Arc::new(Self {
            node: Arc::clone(node),
            engine,
            light_nodes,
            speed: watch::Sender::default(),
            hot_key,
            store,
            deployment: OnceLock::new(),
            current: RwLock::default(),
            token,
        })))
    }

    /// Follows the chain and works on each slot's challenge, until the token is cancelled.
    pub async fn run(self: Arc<Self>, rpc: Rpc) {
        let token = self.token.clone();
        token.run_until_cancelled(Box::pin(self.follow(rpc))).await;
    }

    async fn follow(self: Arc<Self>, rpc: Rpc) {
        let mut retries = RETRY.start();
        loop {
            match self.open_follower(&rpc).await {
                Ok(follower) => {
                    let present = self.deployment.get().map(|deployment| deployment.slots.at(now()));
                    self.remove_leftovers(present).await;
                    return follower.run().await;
                }
                Err(error) => {
                    let error = format!("{error:#}");
                    tracing::warn!(error, "challenges cannot be answered yet; trying again");
                    retries.wait().await;
                }
            }
        }
    }

    async fn open_follower(self: &Arc<Self>, rpc: &Rpc) -> Result<ChainFollower> {
        let book = self.node.reader.address_book().clone();
        let deployment = Arc::new(Deployment::read(book, rpc.provider()).await?);
        let mut contracts =
            vec![deployment.domain.manager, deployment.registry, deployment.book.provider_registry];
        contracts.extend(deployment.book.challenge_rules);
        let chain = self.node.config().chain.clone();
        let start = deployment.book.start_block;
        let needed = history::needed_blocks(
            rpc.provider(),
            &deployment,
            self.node.host_id.provider,
            chain.finality_depth,
        );
        let follower = Follower::new(rpc, self.store.clone(), &chain, start, contracts).await?;
        let follower = follower.secondary().with_listed_blocks(needed.await?.unwrap_or_default());
        let priority = BackfillPriority::new(rpc, deployment.registry);
        let deployment = Arc::clone(self.deployment.get_or_init(|| deployment));
        Ok(ChainFollower::new(Arc::clone(self), deployment, rpc.provider().clone(), follower, priority))
    }

    /// The latest challenges, newest first.
    ///
    /// # Errors
    /// The store's errors.
    pub async fn latest(&self) -> Result<Vec<ChallengeReport>> {
        let Some(deployment) = self.deployment.get() else { return Ok(Vec::new()) };
        Ok(latest(&self.store, &deployment.slots).await?)
    }

    /// Changes whenever a round shows that another speed should be registered.
    #[must_use]
    pub fn measured_speed(&self) -> watch::Receiver<Option<u32>> {
        self.speed.subscribe()
    }

    /// The calendar's times of the present slot, if that is `slot` and this provider has a task in it.
    pub(crate) fn times_of_task(&self, slot: u64) -> Option<iono_challenge::SlotTimes> {
        self.current().filter(|current| current.assignment.slot == slot)?.assignment.task()?;
        Some(self.deployment.get()?.slots.times(slot))
    }

    fn current(&self) -> Option<Arc<ActiveSlot>> {
        self.current.read().clone()
    }

    /// Replaces the present slot and ends the work on the one before it.
    fn set_current(&self, slot: Option<Arc<ActiveSlot>>) {
        if let Some(before) = std::mem::replace(&mut *self.current.write(), slot) {
            before.token.cancel();
        }
    }

    /// Signs an answer to an operator. `content` is the answer's hash, and zero for a heartbeat.
    fn sign(
        &self,
        deployment: &Deployment,
        slot: u64,
        operator: u32,
        nonce: B256,
        content: B256,
    ) -> Result<Bytes, alloy::signers::Error> {
        let provider = self.node.host_id.provider;
        let digest = deployment.domain.answer_digest(slot, provider, operator, nonce, content);
        Ok(self.hot_key.sign_hash_sync(&digest)?.as_bytes().to_vec().into())
    }
}
