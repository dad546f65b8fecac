//! What takes the place of the tunnels in an exit that has `exit.tunnels = false`.
//!
//! Such an exit has no firewall. Its Shadowsocks server filters by itself, and only has to know the host's networks.

use std::sync::atomic::Ordering::Relaxed;

use anyhow::Result;
use iono_telemetry::Check;
use tokio_util::sync::CancellationToken;

use super::namespace::Namespace;
use super::{SLOW_TICK, current_policy, network};
use crate::exit::Exit;

/// Keeps the exit's policy up to date with the host's addresses, until `stop`.
pub(super) async fn keep_policy_current(exit: &Exit, check: &Check, stop: &CancellationToken) -> Result<()> {
    let host = Namespace::current().await?;
    let mut public = Vec::new();
    while !stop.is_cancelled() {
        if public.is_empty() {
            public = network::addresses_of(&exit.settings.endpoint).await;
        }
        let policy = current_policy(exit, &host, &public).await?;
        *exit.policy.write() = policy;
        exit.is_serving.store(true, Relaxed);
        check.ok();
        stop.run_until_cancelled(tokio::time::sleep(SLOW_TICK)).await;
    }
    Ok(())
}
