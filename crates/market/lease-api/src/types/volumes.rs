//! Snapshots of persistent volumes, and their restore.

use std::fmt;

use iono_manifest::Service;

/// A lease whose first manifest has this variable does not start before its tenant has restored its volumes. The value
/// tells the tenant's programs where the data comes from.
pub const RESTORE_VARIABLE: &str = "IONO_RESTORE";
/// The value of [`RESTORE_VARIABLE`] in the replicas of an `iono service`, whose controller restores the volumes.
pub const RESTORED_BY_CONTROLLER: &str = "controller";

/// The value of [`RESTORE_VARIABLE`], if one of the services has it.
pub fn restore_source<'a>(services: impl IntoIterator<Item = &'a Service>) -> Option<&'a str> {
    services.into_iter().find_map(|service| service.env.get(RESTORE_VARIABLE)).map(|value| value.expose())
}

/// One persistent volume of one replica. As text it is its folder in a snapshot, such as `db/0/data`.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ReplicaVolume {
    /// Name of the service.
    pub service: String,
    /// Number of the replica within its service, from 0.
    pub replica: u32,
    /// The volume's name.
    pub volume: String,
}

impl fmt::Display for ReplicaVolume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.service, self.replica, self.volume)
    }
}
