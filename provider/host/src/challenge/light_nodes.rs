//! The light nodes of a gateway, which prove their part of its task.

use anyhow::Result;
use async_trait::async_trait;
use iono_primitives::LightNodeId;
use iono_puzzle::Size;
use tokio::io::DuplexStream;

/// Reaches the light nodes of this provider.
#[async_trait]
pub trait LightNodeSolvers: Send + Sync {
    /// The largest task that each light node can solve, of those that take leases at present.
    fn free(&self) -> Vec<(LightNodeId, Size)>;

    /// Connects to a light node's [`serve`](super::gateway_check::serve).
    ///
    /// # Errors
    /// When it is out of reach.
    async fn connect(&self, light_node: LightNodeId) -> Result<DuplexStream>;

    /// Whether a light node has failed often, or lately among few checks. Such a node gets a part only if the others
    /// are not enough.
    fn is_unreliable(&self, light_node: LightNodeId) -> bool;

    /// Notes that a light node has proven less than it offers.
    fn note_failure(&self, light_node: LightNodeId);
}
