//! Gives a lease other ports when other programs use those that were assigned to it.

use iono_router::{PortLease, PortLeases, PortsError};

/// How many other ports are tried when a lease's port is in use.
const MAX_OTHER_PORTS: usize = 8;

/// Ports that turned out to be in use.
#[derive(Debug, Default)]
pub struct UsedPorts(Vec<u16>);

impl UsedPorts {
    /// Whether another port may be tried.
    #[must_use]
    pub fn can_retry(&self) -> bool {
        self.0.len() < MAX_OTHER_PORTS
    }

    /// Replaces the port of `lease`, which is in use.
    ///
    /// # Errors
    /// [`PortsError`] when no other port can be assigned.
    pub fn replace(&mut self, ports: &PortLeases, lease: &mut PortLease) -> Result<(), PortsError> {
        self.0.push(lease.listen);
        *lease = ports.reassign(&lease.key, &self.0)?;
        Ok(())
    }
}
