//! This provider as a node of one version, from the version's publication until nothing is owed.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use iono_database::Change;
use iono_function_protocol::queue::{MAX_ASKED, StatusRequest, StatusWithQueue};
use iono_function_protocol::wire::NodeStatus;
use iono_time::Timestamp;

use crate::access::Access;
use crate::accounts::Accounts;
use crate::database::WriteFollower;
use crate::events::EventFollower;
use crate::joining::Joiner;
use crate::readiness::Readiness;
use crate::rounds::Rounds;
use crate::settlement::{Collector, Timers, Totals};
use crate::signed_calls::SignedCalls;
use crate::triggers::{StoredQueue, TriggerWatcher};
use crate::version::{ReadPeers, Version};

/// How often changed ledgers are stored. The other nodes vouch for what a crash loses in between.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);

/// The parts of a node that its tasks and the lease API share.
pub(crate) struct Member {
    pub(crate) version: Arc<Version>,
    pub(crate) readiness: Arc<Readiness>,
    pub(crate) accounts: Arc<Accounts>,
    pub(crate) rounds: Arc<Rounds>,
    pub(crate) signed_calls: SignedCalls,
    pub(crate) totals: Totals,
    pub(crate) access: Access,
    /// The function's queue of triggers, which all members of the function share.
    pub(crate) queue: Arc<StoredQueue>,
    timers_at_start: Timers,
}

impl Member {
    /// Reads the version's peers from the chain, and what was stored before a restart.
    pub(crate) async fn load(version: Version, queue: Arc<StoredQueue>) -> Result<Self> {
        let version = Arc::new(version);
        let readiness = Arc::new(Readiness::new(version.clone()));
        let accounts = Arc::new(Accounts::load(version.clone()).await?);
        let rounds = Arc::new(Rounds::load(version.clone(), readiness.clone(), accounts.clone()).await?);
        version.refresh(ReadPeers::Always).await?;
        let timers_at_start =
            Timers::load(&version.context.host.store, version.id, version.loaded_at).await?;
        Ok(Self {
            signed_calls: SignedCalls::new(
                version.clone(),
                readiness.clone(),
                accounts.clone(),
                rounds.clone(),
            ),
            totals: Totals::new(version.clone(), accounts.clone()),
            access: Access::new(version.clone()),
            version,
            readiness,
            accounts,
            rounds,
            queue,
            timers_at_start,
        })
    }

    /// Runs the node's tasks until it leaves the version. Returns the changes that delete its documents.
    pub(crate) async fn run(&self) -> Vec<Change> {
        let Self { version, readiness, accounts, rounds, totals, queue, .. } = self;
        let events = EventFollower::new(version.clone(), accounts.clone(), rounds.clone());
        let joiner = Joiner::new(version.clone(), readiness.clone());
        let triggers = TriggerWatcher::new(
            version.clone(),
            readiness.clone(),
            accounts.clone(),
            rounds.clone(),
            queue.clone(),
        );
        let writes = WriteFollower::new(version.clone(), readiness.clone());
        let collector =
            Collector::new(version.clone(), accounts.clone(), totals.clone(), self.timers_at_start.clone());
        // Only the collector returns, and that ends the others.
        tokio::select! {
            () = events.run() => {}
            () = joiner.run() => {}
            () = triggers.run() => {}
            () = writes.run() => {}
            () = self.keep_saving() => {}
            () = collector.run() => {}
        }
        let mut deletions = accounts.ledgers.deletions();
        deletions.extend(rounds.forget_overdue(Timestamp::MAX));
        deletions.push(Timers::deletion(version.id));
        queue.forget_version(version.id);
        deletions
    }

    pub(crate) fn status(&self, mut request: StatusRequest) -> StatusWithQueue {
        request.triggers.truncate(MAX_ASKED);
        StatusWithQueue {
            status: NodeStatus { recent: self.accounts.recent_calls(), ..self.readiness.status() },
            queue: Some(self.queue.report(self.version.id, &request.triggers)),
        }
    }

    async fn keep_saving(&self) {
        let context = &self.version.context;
        loop {
            tokio::time::sleep(SAVE_INTERVAL).await;
            let deletions = self.rounds.forget_overdue(context.now());
            if let Err(error) = self.accounts.ledgers.save_with(&context.host.store, deletions).await {
                tracing::warn!(version = %self.version.id, %error, "what a function owes cannot be stored");
            }
        }
    }
}
