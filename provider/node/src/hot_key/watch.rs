//! Ends the daemon when its hot key was replaced, so that its service manager starts it with the new one. An owner
//! who signs elsewhere may do so at any hour, and a lease that was won has to be confirmed within a minute.

#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use alloy::primitives::Address;
use anyhow::Result;
use iono_host::node::HostNode;
use iono_tasks::Periodic;
use iono_telemetry::Shutdown;

use super::{HotKeys, open_file};

/// The time between two looks at the keystore, and at the registry while a replacement is under way.
const INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum HotKeyDecision {
    /// Nothing can change before the keystore does.
    Settled,
    /// The keystore has a key that the registry may name soon.
    Waiting,
    Restart,
}

/// Decides what a change of the keystore requires. `loaded` are the keys that the daemon has, and `stored` those in the
/// keystore now. Both end with the newest.
fn decide(in_use: Address, registered: Address, loaded: &[Address], stored: &[Address]) -> HotKeyDecision {
    if registered != in_use && stored.contains(&registered) {
        return HotKeyDecision::Restart;
    }
    if stored.last() != Some(&registered) {
        return HotKeyDecision::Waiting;
    }
    let was_key_added = stored.iter().any(|key| !loaded.contains(key));
    if was_key_added { HotKeyDecision::Restart } else { HotKeyDecision::Settled }
}

struct Watch {
    node: Arc<HostNode>,
    keys: HotKeys,
    stored: Vec<Address>,
    verdict: HotKeyDecision,
}

impl Watch {
    async fn look(&mut self) -> Result<()> {
        let config = self.node.config();
        let content = std::fs::read(&config.keys()?.hot_key)?;
        if content != self.keys.content {
            self.stored = open_file(&config).await?.addresses();
            self.keys.content = content;
            self.verdict = HotKeyDecision::Waiting;
        }
        if self.verdict == HotKeyDecision::Waiting {
            let registered = self.node.reader.record(self.node.host_id.provider).await?.hotKey;
            let loaded = self.keys.file.addresses();
            self.verdict = decide(self.keys.in_use.address(), registered, &loaded, &self.stored);
        }
        Ok(())
    }
}

/// Watches the keystore and the registry for a replaced hot key, until the daemon ends.
pub(crate) async fn run(node: Arc<HostNode>, keys: HotKeys, shutdown: Shutdown) {
    let verdict = if keys.file.former.is_empty() { HotKeyDecision::Settled } else { HotKeyDecision::Waiting };
    let mut watch = Watch { node, stored: keys.file.addresses(), keys, verdict };
    let mut rounds = Periodic::starting_after_pause(INTERVAL).until(&shutdown.token());
    while rounds.next().await {
        if let Err(error) = watch.look().await {
            tracing::debug!(%error, "cannot tell whether the hot key was replaced");
        }
        if watch.verdict == HotKeyDecision::Restart {
            tracing::warn!("the hot key was replaced; ending, to be started again with the new one");
            shutdown.begin();
        }
    }
}
