//! Lets a program stop its orders at a moment when none of them is half placed.
//!
//! An order's record is saved before the order is sent. If the task is aborted between the two, nobody can tell later
//! whether the order is still on its way, and it counts as [unmined](super::Unfinished::Unmined) for an hour.

use tokio::sync::RwLockWriteGuard;

use crate::client::Client;

/// No order of the client is sent until this is dropped. See [`Client::pause_orders`].
#[must_use]
#[derive(Debug)]
pub struct OrderPause<'a> {
    _placing: RwLockWriteGuard<'a, ()>,
}

impl Client {
    /// Waits until the order that this client or a clone is sending is in a block or has failed, and holds back all
    /// later ones. Tasks that are aborted during the pause leave no order in doubt.
    pub async fn pause_orders(&self) -> OrderPause<'_> {
        OrderPause { _placing: self.placing.write().await }
    }
}
