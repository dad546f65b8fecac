//! Counts the bytes of visitors' streams and datagrams in both directions. Every ping and pong carries the
//! sender's count of received bytes, so that each end knows how much of its data has arrived.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Traffic counters of one light node. They persist across reconnects until one of the two processes restarts.
#[derive(Debug, Default)]
pub struct Traffic {
    sent: AtomicU64,
    received: AtomicU64,
    confirmed: AtomicU64,
}

impl Traffic {
    /// Bytes sent into the tunnel at this end.
    #[must_use]
    pub fn sent(&self) -> u64 {
        self.sent.load(Relaxed)
    }

    /// Bytes received from the tunnel at this end.
    #[must_use]
    pub fn received(&self) -> u64 {
        self.received.load(Relaxed)
    }

    /// Bytes that the other end reported as received in its last ping or pong. Capped at [`Self::sent`], so that a
    /// wrong report has no effect.
    #[must_use]
    pub fn confirmed(&self) -> u64 {
        self.confirmed.load(Relaxed)
    }

    /// Total of both directions; it changes whenever there is traffic.
    pub(crate) fn total(&self) -> u64 {
        self.sent().wrapping_add(self.received())
    }

    pub(crate) fn count_sent(&self, bytes: usize) {
        self.sent.fetch_add(bytes as u64, Relaxed);
    }

    pub(crate) fn count_received(&self, bytes: usize) {
        self.received.fetch_add(bytes as u64, Relaxed);
    }

    /// Stores how many bytes the other end reports as received.
    pub(crate) fn confirm(&self, received: u64) {
        self.confirmed.fetch_max(received.min(self.sent()), Relaxed);
    }
}
