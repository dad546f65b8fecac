//! Starts a member for each version that names one of the provider's leases.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::B256;
use anyhow::Result;
use iono_bindings::IFunctionBook::IFunctionBookEvents as Event;
use iono_host::runner_source::RunnerSource;
use iono_primitives::{LeaseId, LeaseState};
use parking_lot::RwLock;

use crate::context::{Context, Parts};
use crate::feed::Cursor;
use crate::member::Member;

const TICK: Duration = Duration::from_millis(500);
/// Documents with the lease of each version that may still owe something.
const MEMBERS: &str = "function_member";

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
        let (mut cursors, mut stored, mut is_following) = (HashMap::new(), None, false);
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
            let is_needed = !leases.is_empty() || stored.as_ref().is_some_and(|stored| !stored.is_empty());
            if is_needed && context.host.view().caught_up && !std::mem::replace(&mut is_following, true) {
                let context = Arc::clone(context);
                self.context.spawn(async move {
                    let ended = context.feed.run(&context.host, &context.rpc, *context.book.address()).await;
                    ended.expect("a store in memory does not fail");
                });
            }
            if context.feed.head().number != 0
                && let Some(stored) = &mut stored
                && let Err(error) = self.discover(&leases, &mut cursors, stored).await
            {
                tracing::debug!(error = format!("{error:#}"), "functions cannot be read yet");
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

    /// Reads a lease's function at first, and after each publication.
    async fn discover(
        self: &Arc<Self>,
        leases: &[(LeaseId, B256)],
        cursors: &mut HashMap<LeaseId, Cursor>,
        stored: &mut Vec<(B256, LeaseId)>,
    ) -> Result<()> {
        let (context, head) = (&self.context, self.context.feed.head());
        while let Some((version, lease)) = stored.last().copied() {
            if !self.add(version, lease).await? {
                context.host.store.change(&[iono_store::Change::delete(MEMBERS, version)]).await?;
            }
            stored.pop();
        }
        cursors.retain(|lease, _| leases.iter().any(|(active, _)| active == lease));
        for (lease, function) in leases {
            let known = cursors.get(lease).copied();
            let mut cursor = known.unwrap_or_default();
            let events = context.feed.events(*function, cursor.advance(head, 1));
            if known.is_none() || events.iter().any(|(_, event)| matches!(**event, Event::Published(_))) {
                let info = context.book.functionOf(*function).block(head.number.into()).call().await?;
                for version in [info.current, info.next].into_iter().filter(|version| !version.is_zero()) {
                    self.add(version, *lease).await?;
                }
            }
            cursors.insert(*lease, cursor);
        }
        Ok(())
    }

    /// Returns whether the version has this lease.
    async fn add(self: &Arc<Self>, version: B256, lease: LeaseId) -> Result<bool> {
        if self.members.read().contains_key(&version) {
            return Ok(true);
        }
        let Some(member) = Member::load(Arc::clone(&self.context), version, lease).await? else {
            return Ok(false);
        };
        self.context.host.store.change(&[iono_store::Change::put(MEMBERS, version, &lease)?]).await?;
        self.members.write().insert(version, Arc::clone(&member));
        let nodes = Arc::clone(self);
        self.context.spawn(async move {
            metrics::gauge!("iono_function_versions").increment(1);
            let mut changes = member.run().await;
            changes.push(iono_store::Change::delete(MEMBERS, version));
            if let Err(error) = nodes.context.host.store.change(&changes).await {
                tracing::warn!(%version, %error, "an ended version stays in the store until the next start");
            }
            nodes.members.write().remove(&version);
            metrics::gauge!("iono_function_versions").decrement(1);
        });
        Ok(true)
    }
}
