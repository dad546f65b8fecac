//! Ports that the manual names, such as 8545. One test on this machine has them at a time.

use std::fs::File;

use anyhow::{Context as _, Result};

use crate::Proxy;

/// Ports belong to the whole machine, so the path does not follow `TMPDIR`. Scripts lock it with `flock`.
const LOCK_FILE: &str = "/tmp/ionosphere-fixed-ports.lock";

pub(super) struct FixedPorts {
    forwarders: Vec<Proxy>,
    lock: File,
}

impl FixedPorts {
    /// Waits until no other process holds the lock.
    pub(super) async fn lock() -> Result<Self> {
        // A file of another user can be locked as well.
        let file = File::open(LOCK_FILE).or_else(|_| File::create(LOCK_FILE));
        let file = file.with_context(|| format!("cannot open {LOCK_FILE}"))?;
        let lock = tokio::task::spawn_blocking(move || file.lock().map(|()| file)).await??;
        Ok(Self { forwarders: Vec::new(), lock })
    }

    pub(super) async fn forward(&mut self, fixed_port: u16, real_port: u16) -> Result<()> {
        let forwarder = Proxy::from_port(fixed_port, real_port).await.with_context(|| {
            format!(
                "cannot listen at port {fixed_port}; if a devnet has it, end that with `iono devnet stop`"
            )
        })?;
        self.forwarders.push(forwarder);
        Ok(())
    }

    /// Another handle of the lock, which is held until all its handles are closed.
    pub(super) fn share_lock(&self) -> Result<File> {
        Ok(self.lock.try_clone()?)
    }
}
