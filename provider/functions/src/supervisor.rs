//! Starts a member for each version that names one of the provider's leases.
//!
//! The owner of a function publishes *versions* of it, and each version names the leases that are its nodes. A *member*
//! is this provider as a node of one version, until that owes it nothing more. The *feed* follows the events of
//! `FunctionBook` for all members.

mod pauses;

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::B256;
use anyhow::Result;
use iono_bindings::IFunctionBook::IFunctionBookEvents as Event;
use iono_database::Change;
use iono_host::runner_source::RunnerSource;
use iono_primitives::{LeaseId, LeaseState};
use iono_tasks::Periodic;
use parking_lot::RwLock;
use tokio::task::JoinSet;

use self::pauses::Pauses;
use crate::context::{Context, Parts};
use crate::feed::Cursor;
use crate::member::Member;
use crate::triggers::StoredQueue;
use crate::version::Version;

/// How often the supervisor looks for new leases and versions.
const LOOK_INTERVAL: Duration = Duration::from_millis(500);
/// The kind of the documents that have the lease of each version that may still owe something.
const MEMBERS: &str = "function_member";

/// All nodes of functions at one provider. It answers their part of the lease API.
pub struct FunctionNodes {
    context: Arc<Context>,
    /// The running members, by the id of their version.
    members: RwLock<HashMap<B256, Arc<Member>>>,
}

/// The task that starts the members, and the feed that they need.
struct Supervisor {
    nodes: Arc<FunctionNodes>,
    /// The members from before a restart that are not running again yet. `None` until the store has been read.
    to_resume: Option<Vec<StoredMember>>,
    /// How far each lease's function has been searched for new versions.
    cursors: HashMap<LeaseId, Cursor>,
    pauses: Pauses,
    /// Has the feed's task while that runs.
    feed_task: JoinSet<Result<()>>,
}

struct StoredMember {
    version: B256,
    lease: LeaseId,
}

/// An active lease of this machine whose manifest names a function.
#[derive(Clone, Copy)]
struct FunctionLease {
    id: LeaseId,
    function: B256,
}

impl FunctionNodes {
    /// Starts the tasks, which read nothing from the chain until a function has a lease here. `None` if the market
    /// has no functions.
    #[must_use]
    pub fn start(parts: Parts) -> Option<Arc<Self>> {
        let book = parts.host.reader.address_book().function_book?;
        let context = Arc::new(Context::new(parts, book));
        let nodes = Arc::new(Self { context, members: RwLock::default() });
        let supervisor = Supervisor {
            nodes: Arc::clone(&nodes),
            to_resume: None,
            cursors: HashMap::new(),
            pauses: Pauses::default(),
            feed_task: JoinSet::new(),
        };
        nodes.context.spawn(supervisor.run());
        Some(nodes)
    }

    pub(crate) fn member(&self, version: B256) -> Option<Arc<Member>> {
        self.members.read().get(&version).cloned()
    }

    /// Starts a stored member again, or deletes its document if its version no longer names the lease.
    async fn resume(self: &Arc<Self>, stored: &StoredMember) -> Result<()> {
        let is_running = self.start_member(stored.version, stored.lease).await?;
        if !is_running {
            self.context.host.store.change(&[Change::delete(MEMBERS, stored.version)]).await?;
        }
        Ok(())
    }

    /// Starts the members of a lease, and returns how far the events were searched. The lease's function is read from
    /// the chain in the first search, when `searched` is `None`, and again whenever a version of it has been published.
    async fn discover(self: &Arc<Self>, lease: FunctionLease, searched: Option<Cursor>) -> Result<Cursor> {
        let context = &self.context;
        let head = context.feed.head();
        let mut cursor = searched.unwrap_or_default();
        let events = context.feed.events(lease.function, cursor.advance(head, 1));
        let has_publication = events.iter().any(|logged| matches!(*logged.event, Event::Published(_)));
        if searched.is_none() || has_publication {
            let block = context.head_block().await;
            let info = context.book.functionOf(lease.function).block(block).call().await?;
            for version in [info.current, info.next] {
                if !version.is_zero() {
                    self.start_member(version, lease.id).await?;
                }
            }
        }
        Ok(cursor)
    }

    /// Starts a version's member if the version names this lease. Returns whether it has a member now.
    async fn start_member(self: &Arc<Self>, version: B256, lease: LeaseId) -> Result<bool> {
        if self.members.read().contains_key(&version) {
            return Ok(true);
        }
        let Some(loaded) = Version::load(Arc::clone(&self.context), version, lease).await? else {
            return Ok(false);
        };
        let queue = match self.queue_of(loaded.function) {
            Some(shared) => shared,
            None => Arc::new(StoredQueue::load(&self.context.host.store, loaded.function).await?),
        };
        let member = Arc::new(Member::load(loaded, queue).await?);
        self.context.host.store.change(&[Change::put(MEMBERS, version, &lease)?]).await?;
        self.members.write().insert(version, Arc::clone(&member));
        self.context.spawn(Arc::clone(self).run_member(member));
        Ok(true)
    }

    /// A function's queue of triggers, if one of its versions has a member.
    fn queue_of(&self, function: B256) -> Option<Arc<StoredQueue>> {
        let members = self.members.read();
        members
            .values()
            .find(|member| member.version.function == function)
            .map(|member| Arc::clone(&member.queue))
    }

    /// Sets the gauge of the triggers that wait or run.
    fn measure_queues(&self) {
        let members = self.members.read();
        let queues: HashMap<_, _> =
            members.values().map(|member| (member.version.function, &member.queue)).collect();
        let open: usize = queues.values().map(|queue| queue.open_count()).sum();
        metrics::gauge!("iono_function_triggers_open").set(open as f64);
    }

    async fn run_member(self: Arc<Self>, member: Arc<Member>) {
        let version = member.version.id;
        metrics::gauge!("iono_function_versions").increment(1);
        let mut deletions = member.run().await;
        deletions.push(Change::delete(MEMBERS, version));
        self.members.write().remove(&version);
        if self.queue_of(member.version.function).is_none() {
            deletions.extend(member.queue.deletions());
        }
        if let Err(error) = self.context.host.store.change(&deletions).await {
            tracing::warn!(%version, %error, "an ended version stays in the store until the next start");
        }
        metrics::gauge!("iono_function_versions").decrement(1);
    }
}

impl Supervisor {
    async fn run(mut self) {
        let context = Arc::clone(&self.nodes.context);
        let mut looks = Periodic::starting_now(LOOK_INTERVAL);
        while looks.next().await {
            announce_offer(&context);
            context.budget_reads.retain_recent();
            if self.to_resume.is_none() {
                match stored_members(&context).await {
                    Ok(stored) => self.to_resume = Some(stored),
                    Err(error) => tracing::warn!(%error, "the store fails"),
                }
            }
            let leases = function_leases(&context).await;
            self.run_feed_while_needed(&leases).await;
            if context.feed.has_caught_up() && self.to_resume.is_some() {
                self.resume_members().await;
                self.discover_members(&leases).await;
                self.nodes.measure_queues();
            }
        }
    }

    /// Starts and stops the feed of events. The feed costs requests to the RPC, so it runs only while the provider has
    /// to do with a function.
    async fn run_feed_while_needed(&mut self, leases: &[FunctionLease]) {
        let has_members = !self.nodes.members.read().is_empty();
        let has_stored_members = self.to_resume.as_ref().is_some_and(|stored| !stored.is_empty());
        let is_needed = !leases.is_empty() || has_members || has_stored_members;
        if let Some(ended) = self.feed_task.try_join_next() {
            ended.expect("the feed does not panic").expect("a store in memory does not fail");
        }
        let is_running = !self.feed_task.is_empty();

        let context = Arc::clone(&self.nodes.context);
        if is_needed && !is_running && context.host.view().caught_up {
            let book = *context.book.address();
            self.feed_task.spawn(async move { context.feed.run(&context.host, &context.rpc, book).await });
        } else if !is_needed && is_running {
            self.feed_task.shutdown().await;
            context.feed.clear();
            self.cursors.clear();
        }
    }

    async fn resume_members(&mut self) {
        let mut still_waiting = Vec::new();
        for stored in self.to_resume.take().unwrap_or_default() {
            if self.pauses.attempt(stored.version, self.nodes.resume(&stored)).await.is_none() {
                still_waiting.push(stored);
            }
        }
        self.to_resume = Some(still_waiting);
    }

    async fn discover_members(&mut self, leases: &[FunctionLease]) {
        self.cursors.retain(|id, _| leases.iter().any(|lease| lease.id == *id));
        for lease in leases {
            let searched = self.cursors.get(&lease.id).copied();
            let discovery = self.nodes.discover(*lease, searched);
            if let Some(cursor) = self.pauses.attempt(lease.function, discovery).await {
                self.cursors.insert(lease.id, cursor);
            }
        }
    }
}

/// Tells the rest of the daemon whether the provider offers functions. The settings can change while it runs.
fn announce_offer(context: &Context) {
    let config = context.host.config();
    let is_offered = config.functions.enabled && RunnerSource::for_functions(&config).is_ok();
    context.host.change_view(|view| view.serves_functions = is_offered);
}

async fn stored_members(context: &Context) -> Result<Vec<StoredMember>> {
    let mut stored = Vec::new();
    for document in context.host.store.documents(MEMBERS).await? {
        stored.push(StoredMember {
            version: document.key.parse()?,
            lease: serde_json::from_value(document.body)?,
        });
    }
    Ok(stored)
}

async fn function_leases(context: &Context) -> Vec<FunctionLease> {
    let mut found = Vec::new();
    for id in running_leases(context) {
        if let Ok(Some(sent)) = context.host.manifests.get(id).await
            && let Some(function) = iono_function_protocol::manifest::function_of(sent.manifest())
        {
            found.push(FunctionLease { id, function });
        }
    }
    found
}

/// The active leases of this machine that have been reported as running.
fn running_leases(context: &Context) -> Vec<LeaseId> {
    let market = context.host.market();
    let active = market.leases().values().filter(|lease| lease.state() == LeaseState::Active);
    let running = active.filter(|lease| context.host.serves(lease) && lease.last_running != 0);
    running.map(|lease| lease.id).collect()
}
