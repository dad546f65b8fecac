//! Starts a member for each version that names one of the provider's leases.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use alloy::primitives::B256;
use anyhow::Result;
use iono_bindings::IFunctionBook::IFunctionBookEvents as Event;
use iono_host::runner_source::RunnerSource;
use iono_primitives::{LeaseId, LeaseState};
use parking_lot::RwLock;
use tokio::task::JoinSet;

use crate::context::{Context, Parts};
use crate::feed::Cursor;
use crate::member::Member;

const TICK: Duration = Duration::from_millis(500);
/// The longest wait after a failure to read.
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// Documents with the lease of each version that may still owe something.
const MEMBERS: &str = "function_member";

/// Functions and versions that cannot be read, so that they hold up no other. Each failure doubles the wait.
#[derive(Default)]
struct Pauses(HashMap<B256, (Instant, Duration)>);

impl Pauses {
    /// `None` during the wait, and after a failure.
    async fn attempt<T>(&mut self, id: B256, read: impl Future<Output = Result<T>>) -> Option<T> {
        self.0.retain(|_, (at, _)| at.elapsed() < 2 * MAX_PAUSE);
        let last = self.0.get(&id).copied();
        if last.is_some_and(|(at, wait)| at.elapsed() < wait) {
            return None;
        }
        let result = read.await;
        if let Err(error) = &result {
            tracing::debug!(%id, error = format!("{error:#}"), "a function cannot be read yet");
            self.0.insert(id, (Instant::now(), last.map_or(TICK, |(_, wait)| MAX_PAUSE.min(2 * wait))));
        }
        result.ok()
    }
}

/// All nodes of functions at one provider.
pub struct FunctionNodes {
    pub(crate) context: Arc<Context>,
    pub(crate) members: RwLock<HashMap<B256, Arc<Member>>>,
}

impl FunctionNodes {
    /// Starts its tasks. `None` if the market has no functions. Without a function's lease it reads nothing.
    #[must_use]
    pub fn start(parts: Parts) -> Option<Arc<Self>> {
        let book = parts.host.reader.address_book().function_book?;
        let nodes =
            Arc::new(Self { context: Arc::new(Context::new(parts, book)), members: RwLock::default() });
        nodes.context.spawn(Arc::clone(&nodes).run());
        Some(nodes)
    }

    async fn run(self: Arc<Self>) {
        let (mut cursors, mut stored, mut pauses) = (HashMap::new(), None, Pauses::default());
        let mut following = JoinSet::<Result<()>>::new();
        loop {
            let (context, config) = (&self.context, self.context.host.config());
            let is_offered = config.functions.enabled && RunnerSource::for_functions(&config).is_ok();
            context.host.change_view(|view| view.serves_functions = is_offered);
            context.budget_reads.retain_recent();
            if stored.is_none() {
                stored = self
                    .stored_members()
                    .await
                    .inspect_err(|error| tracing::warn!(%error, "the store fails"))
                    .ok();
            }
            let leases = self.function_leases().await;
            let is_needed = !leases.is_empty()
                || !self.members.read().is_empty()
                || stored.as_ref().is_some_and(|stored| !stored.is_empty());
            if let Some(ended) = following.try_join_next() {
                ended.expect("the feed does not panic").expect("a store in memory does not fail");
            }
            if is_needed && following.is_empty() && context.host.view().caught_up {
                let context = Arc::clone(context);
                following.spawn(async move {
                    context.feed.run(&context.host, &context.rpc, *context.book.address()).await
                });
            } else if !is_needed && !following.is_empty() {
                following.shutdown().await;
                context.feed.clear();
                cursors.clear();
            }
            if context.feed.head().number != 0
                && let Some(stored) = &mut stored
            {
                for (version, lease) in std::mem::take(stored) {
                    if pauses.attempt(version, self.resume(version, lease)).await.is_none() {
                        stored.push((version, lease));
                    }
                }
                cursors.retain(|lease, _| leases.iter().any(|(active, _)| active == lease));
                for (lease, function) in leases {
                    let read = self.discover(lease, function, cursors.get(&lease).copied());
                    cursors.extend(pauses.attempt(function, read).await.map(|cursor| (lease, cursor)));
                }
            }
            tokio::time::sleep(TICK).await;
        }
    }

    async fn stored_members(&self) -> Result<Vec<(B256, LeaseId)>> {
        let documents = self.context.host.store.documents(MEMBERS).await?;
        documents.into_iter().map(|one| Ok((one.key.parse()?, serde_json::from_value(one.body)?))).collect()
    }

    /// Active leases of this machine with their functions.
    async fn function_leases(&self) -> Vec<(LeaseId, B256)> {
        let host = &self.context.host;
        let active: Vec<LeaseId> = {
            let market = host.market();
            let own = market
                .leases()
                .values()
                .filter(|lease| lease.state() == LeaseState::Active && host.serves(lease));
            own.filter(|lease| lease.last_running != 0).map(|lease| lease.id).collect()
        };
        let mut found = Vec::new();
        for lease in active {
            let manifest = host.manifests.get(lease).await.ok().flatten();
            let function = manifest.and_then(|sent| iono_functions::manifest::function_of(sent.manifest()));
            found.extend(function.map(|function| (lease, function)));
        }
        found
    }

    async fn resume(self: &Arc<Self>, version: B256, lease: LeaseId) -> Result<()> {
        if !self.add(version, lease).await? {
            self.context.host.store.change(&[iono_database::Change::delete(MEMBERS, version)]).await?;
        }
        Ok(())
    }

    /// Reads a lease's function at first, and after each publication.
    async fn discover(
        self: &Arc<Self>,
        lease: LeaseId,
        function: B256,
        known: Option<Cursor>,
    ) -> Result<Cursor> {
        let (context, head, mut cursor) =
            (&self.context, self.context.feed.head(), known.unwrap_or_default());
        let events = context.feed.events(function, cursor.advance(head, 1));
        if known.is_none() || events.iter().any(|(_, event)| matches!(**event, Event::Published(_))) {
            let info = context.book.functionOf(function).block(head.number.into()).call().await?;
            for version in [info.current, info.next].into_iter().filter(|version| !version.is_zero()) {
                self.add(version, lease).await?;
            }
        }
        Ok(cursor)
    }

    /// Returns whether the version has this lease.
    async fn add(self: &Arc<Self>, version: B256, lease: LeaseId) -> Result<bool> {
        if self.members.read().contains_key(&version) {
            return Ok(true);
        }
        let Some(member) = Member::load(Arc::clone(&self.context), version, lease).await? else {
            return Ok(false);
        };
        self.context.host.store.change(&[iono_database::Change::put(MEMBERS, version, &lease)?]).await?;
        self.members.write().insert(version, Arc::clone(&member));
        let nodes = Arc::clone(self);
        self.context.spawn(async move {
            metrics::gauge!("iono_function_versions").increment(1);
            let mut changes = member.run().await;
            changes.push(iono_database::Change::delete(MEMBERS, version));
            if let Err(error) = nodes.context.host.store.change(&changes).await {
                tracing::warn!(%version, %error, "an ended version stays in the store until the next start");
            }
            nodes.members.write().remove(&version);
            metrics::gauge!("iono_function_versions").decrement(1);
        });
        Ok(true)
    }
}
