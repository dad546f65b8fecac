//! Runs the calls of schedules, logs and audits (SS-3, SS-4).
//!
//! [`search`] finds what has fired and puts it into the function's [`queue`]. [`timing`] says which call a waiting
//! trigger gets, and [`running`] starts as many calls as the budget covers. This file has the loop around them.
//! [`takeover`] fills the queue of a provider that has replaced another.
//!
//! A *trigger* is a rule that calls a function: a schedule, a contract's log, or a random draw by a block's hash, as
//! audits use it. One occasion on which such a rule has fired is called a trigger too, or a *firing*.
//!
//! Every node of a *version* of the function runs this loop. A firing waits in the queue, as for money in the budget or
//! for cheaper gas. It is *due* once this version may start its call, and *open* until that call has ended or the
//! firing is dropped. The *peers* are the version's other nodes, and a *source* is one rule in the form that the search
//! needs.

mod block_hashes;
mod firing;
mod margins;
mod queue;
mod running;
mod search;
mod stored;
mod takeover;
mod timing;

use std::sync::Arc;
use std::time::{Duration, Instant};

use iono_function_protocol::definition::Definition;
use iono_function_protocol::queue::{MAX_ASKED, StatusRequest, StatusWithQueue};
use iono_function_protocol::wire;

use self::margins::Margins;
use self::running::RunningCalls;
use self::search::{Search, Source};
pub(crate) use self::stored::StoredQueue;
use self::takeover::Takeover;
use self::timing::Timing;
use crate::accounts::Accounts;
use crate::feed::Head;
use crate::readiness::Readiness;
use crate::rounds::Rounds;
use crate::version::Version;

/// How often running calls are looked at between blocks. A call without an output needs no transaction, so no block
/// announces its end.
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// How often a node asks its peers about the triggers that have been open for some blocks.
const COMPARE_INTERVAL: Duration = Duration::from_secs(10);

pub(crate) struct TriggerWatcher {
    version: Arc<Version>,
    readiness: Arc<Readiness>,
    queue: Arc<StoredQueue>,
    running: RunningCalls,
    /// When the peers were last asked about the open triggers.
    compared_at: Option<Instant>,
}

impl TriggerWatcher {
    pub(crate) fn new(
        version: Arc<Version>,
        readiness: Arc<Readiness>,
        accounts: Arc<Accounts>,
        rounds: Arc<Rounds>,
        queue: Arc<StoredQueue>,
    ) -> Self {
        let running = RunningCalls::new(Arc::clone(&version), accounts, rounds, Arc::clone(&queue));
        Self { version, readiness, queue, running, compared_at: None }
    }

    /// Finds the version's triggers and starts their calls. Never returns. A version without triggers runs this too, to
    /// drop what an earlier one has left.
    pub(crate) async fn run(mut self) {
        let version = Arc::clone(&self.version);
        let Ok(definition) = &version.definition else { return std::future::pending().await };
        let sources = Source::all_of(definition);
        let takeover = Takeover {
            version: Arc::clone(&version),
            queue: Arc::clone(&self.queue),
            sources: &sources,
            confirmations: definition.confirmations,
        };
        tokio::join!(Box::pin(takeover.run()), Box::pin(self.follow_chain(definition, &sources)));
    }

    /// With each new block: finds new firings, starts those that are due, and stores the queue. Never returns.
    async fn follow_chain(&mut self, definition: &Definition, sources: &[Source]) {
        let version = Arc::clone(&self.version);
        let mut search = Search::new(Arc::clone(&version), Arc::clone(&self.queue), definition.confirmations);
        let mut searched_at = Head::default();
        loop {
            let head = version.context.feed.head();
            if head != searched_at && !sources.is_empty() && search.can_find_more(head) {
                search.advance(sources, head).await;
                searched_at = head;
            }
            // Take out the calls that have ended or are overdue.
            self.running.note_ends();
            if version.state().has_started() {
                self.compare_with_peers(definition, sources).await;
                let timing = self.timing(definition, sources);
                self.start_due(&timing, search.is_behind_reorg(head)).await;
            }
            // An ended firing stays in the queue for as long as a search could find it again.
            self.queue.lock().forget_ended(head.number, self.margins());
            if let Err(error) = self.queue.save(&version.context.host.store).await {
                tracing::warn!(version = %version.id, %error, "the queue of triggers cannot be stored");
            }

            // The feed may stay silent while blocks have no event, so the search says by when it needs one anyway.
            let block_needed_at = search.block_needed_at(sources, head);
            tokio::select! {
                () = version.context.wait_for_next_head(head, block_needed_at) => {}
                () = tokio::time::sleep(LOOK_INTERVAL), if !self.running.is_empty() => {}
            }
        }
    }

    /// How many blocks the searches reach back on this chain.
    fn margins(&self) -> Margins {
        Margins::on_chain_with(self.version.context.rpc.block_scale())
    }

    /// The present time and the version's times, from which the queue decides which firings this version runs.
    fn timing(&self, definition: &Definition, sources: &[Source]) -> Timing {
        let state = self.version.state();
        Timing {
            now: self.version.context.feed.head().timestamp,
            version: self.version.id,
            starts_at: state.starts_at(),
            ends_at: state.ends_at(),
            is_closed: state.info.current.is_zero(),
            timeout: state.timeout(),
            round_time: definition.round_time(),
            triggers: sources.iter().map(|source| source.id).collect(),
        }
    }

    /// Asks the peers about the oldest open triggers, and ends those that the peers are done with. A call without an
    /// output leaves no trace on the chain, so only peers can tell a node that it has missed one.
    async fn compare_with_peers(&mut self, definition: &Definition, sources: &[Source]) {
        let timing = self.timing(definition, sources);
        if !timing.takes_calls() || self.compared_at.is_some_and(|at| at.elapsed() < COMPARE_INTERVAL) {
            return;
        }
        let confirmed_block = self.version.context.feed.head().confirmed_block(definition.confirmations);
        let margins = self.margins();
        let triggers = self.queue.lock().to_compare(confirmed_block, MAX_ASKED, margins);
        let request = StatusRequest { triggers };
        if request.triggers.is_empty() {
            return;
        }
        let state = self.version.state();
        let answers = state.peers.ask_all::<StatusWithQueue>(wire::STATUS, &request).await;
        let reports: Vec<_> = answers.into_iter().map(|(_, status)| status.queue).collect();
        self.queue.lock().compare(&request.triggers, &reports, state.node_count(), &timing, margins);
        self.compared_at = Some(Instant::now());
    }

    /// Starts the triggers that are due, and notes for the status why any of them has to wait. `is_behind_reorg` says
    /// that no search has succeeded since a re-org or the start, so the queue may have logs that no longer exist.
    async fn start_due(&mut self, timing: &Timing, is_behind_reorg: bool) {
        // This also drops the firings that cannot wait any longer.
        let due = self.queue.lock().review(timing);
        let obstacle = if due.is_empty() {
            let is_any_left = self.queue.lock().leaves_any_to_other_version(timing.version);
            is_any_left
                .then(|| "the version before has some minutes to run them, and then this one does".to_owned())
        } else if is_behind_reorg {
            Some("the node cannot read the chain's logs".to_owned())
        } else if self.readiness.require_ready().is_ok()
            && let Some(workload) = self.readiness.workload()
        {
            // This returns the reason if some of them could not start.
            self.running.start_in_order(due, &workload).await
        } else {
            Some("the node is not ready".to_owned())
        };
        if timing.takes_calls() {
            self.queue.lock().obstacle = self.running.delivery_obstacle().or(obstacle);
        }
    }
}
