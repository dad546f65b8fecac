//! Changes the matchmaker's state with the chain's updates and with the results of its tasks.

use std::time::Duration;

use anyhow::Result;
use iono_chain::{Follower, Update};
use iono_daemon::ChainHandler;
use iono_telemetry::fail_point;

use crate::auctions::Auctions;
use crate::roster;
use crate::state::MatchmakerState;

impl ChainHandler for MatchmakerState {
    async fn apply(&mut self, follower: &mut Follower, update: &Update) -> Result<()> {
        self.scale = follower.block_scale();
        let next = self.market.with_update(update, self.retention_blocks());
        let changes = self.market.changes_to(&next)?;
        fail_point("matchmaker.before_commit");
        follower.commit(update, &changes).await?;
        fail_point("matchmaker.after_commit");
        self.market = next;
        metrics::gauge!("iono_matchmaker_open_orders").set(self.market.orders.len() as f64);
        let book = &self.keeper.book;
        match update {
            Update::Blocks { to, logs, .. } => {
                self.head = to.number;
                self.auctions.apply(logs);
                logs.iter()
                    .filter(|log| log.log.address == book.operator_registry)
                    .for_each(|log| self.roster.apply(&log.log));
                self.check_matches(logs).await;
                self.auctions.retain(&self.market);
            }
            Update::Rollback { to } => {
                self.auctions = Auctions::load(&self.store, book.order_book, &self.market).await?;
                self.roster = roster::load(&self.store, book.operator_registry).await?;
                self.roll_back(*to);
            }
        }
        Ok(())
    }

    async fn on_head(&mut self, _number: u64, timestamp: u64) {
        self.start_due(timestamp).await;
    }

    fn idle_time(&self) -> Duration {
        let has_open_order = self.market.orders.values().any(|order| order.done.is_none());
        let has_match_to_check = !self.unchecked_logs.is_empty() || !self.wrong_matches.is_empty();
        let is_idle = !has_open_order && !has_match_to_check && self.running.is_empty();
        if is_idle { Duration::MAX } else { Duration::ZERO }
    }

    async fn handle_next_event(&mut self) {
        let operator_event = async {
            match &mut self.operator {
                Some(operator) => operator.next_event().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            Some(attempt) = self.attempts.join_next() => {
                // A panic ends the daemon, since the task would never be tried again.
                let (task, outcome) = attempt.expect("an attempt panicked");
                self.finish(task, outcome);
            }
            event = operator_event => {
                if let (Some(operator), view) = self.operator_and_view() {
                    operator.on_event(event, &view);
                }
            }
        }
    }

    async fn stop(&mut self) {
        self.attempts.shutdown().await;
        if let Some(operator) = &mut self.operator {
            operator.work.shutdown().await;
        }
    }
}
