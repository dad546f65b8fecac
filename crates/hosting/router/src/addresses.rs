//! Assigns a provider's public addresses to leases. The assignments are stored in a file, so that a tenant's
//! address stays the same across updates and restarts.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::PathBuf;

use iono_primitives::LeaseId;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::saved_file::{SavedFile, SavedFileError, VERSION};

/// One leased address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Assignment {
    address: IpAddr,
    lease: LeaseId,
    /// Name of the endpoint in the lease's manifest.
    endpoint: String,
}

#[derive(Serialize, Deserialize)]
struct Saved {
    version: u32,
    addresses: Vec<Assignment>,
}

/// Why no address could be assigned.
#[derive(Debug, thiserror::Error)]
pub enum AddressesError {
    /// Too few addresses are free.
    #[error("this provider has {free} free addresses to lease, and the manifest asks for {wanted} more")]
    Exhausted {
        /// Number of free addresses.
        free: usize,
        /// Number of further addresses that the lease needs.
        wanted: usize,
    },
    /// The file cannot be used.
    #[error(transparent)]
    File(#[from] SavedFileError),
}

/// The public addresses that a provider leases. Every change is written to disk before a method returns it.
#[derive(Debug)]
pub struct AddressLeases {
    file: SavedFile,
    pool: BTreeSet<IpAddr>,
    assigned: Mutex<Vec<Assignment>>,
}

impl AddressLeases {
    /// Reads the assignments from `path`, which need not exist yet. New addresses are taken from `pool`.
    ///
    /// # Errors
    /// [`SavedFileError`].
    pub fn open(path: impl Into<PathBuf>, pool: BTreeSet<IpAddr>) -> Result<Self, SavedFileError> {
        let file = SavedFile::new(path, ["address", "addresses"]);
        let assigned = file.read()?.map(|saved: Saved| saved.addresses).unwrap_or_default();
        Ok(Self { file, pool, assigned: Mutex::new(assigned) })
    }

    fn free_addresses(&self, assigned: &[Assignment]) -> Vec<IpAddr> {
        let is_free = |address: &&IpAddr| !assigned.iter().any(|assigned| assigned.address == **address);
        self.pool.iter().filter(is_free).copied().collect()
    }

    /// The number of addresses, and how many of them are free.
    #[must_use]
    pub fn count(&self) -> (usize, usize) {
        (self.pool.len(), self.free_addresses(&self.assigned.lock()).len())
    }

    /// Assigns an address to each endpoint of a lease and releases its other addresses. Endpoints keep the address
    /// that they have.
    ///
    /// # Errors
    /// [`AddressesError`]; nothing is changed then.
    pub fn assign(
        &self,
        lease: LeaseId,
        endpoints: &[String],
    ) -> Result<BTreeMap<String, IpAddr>, AddressesError> {
        let mut assigned = self.assigned.lock();
        let mut updated = assigned.clone();
        // An address that the owner removed from the pool cannot be used any more.
        updated.retain(|assignment| {
            assignment.lease != lease
                || (endpoints.contains(&assignment.endpoint) && self.pool.contains(&assignment.address))
        });
        let is_missing = |endpoint: &&String| {
            !updated.iter().any(|assignment| assignment.lease == lease && assignment.endpoint == **endpoint)
        };
        let missing: Vec<&String> = endpoints.iter().filter(is_missing).collect();
        let free = self.free_addresses(&updated);
        if free.len() < missing.len() {
            return Err(AddressesError::Exhausted { free: free.len(), wanted: missing.len() });
        }
        updated.extend(missing.into_iter().zip(free).map(|(endpoint, address)| Assignment {
            address,
            lease,
            endpoint: endpoint.clone(),
        }));
        if updated != *assigned {
            self.file.write(&Saved { version: VERSION, addresses: updated.clone() })?;
            *assigned = updated;
        }
        let own = assigned.iter().filter(|assignment| assignment.lease == lease);
        Ok(own.map(|assignment| (assignment.endpoint.clone(), assignment.address)).collect())
    }

    /// Releases all addresses of a lease.
    ///
    /// # Errors
    /// [`AddressesError::File`].
    pub fn release(&self, lease: LeaseId) -> Result<(), AddressesError> {
        self.assign(lease, &[]).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_one_tenants_and_stays() {
        let dir = tempfile::tempdir().unwrap();
        let pool = BTreeSet::from([[203, 0, 113, 7], [203, 0, 113, 8]].map(IpAddr::from));
        let open = || AddressLeases::open(dir.path().join("addresses.json"), pool.clone()).unwrap();
        let name = |name: &str| name.to_owned();
        let addresses = open();
        let first = addresses.assign(LeaseId(1), &[name("mail")]).unwrap();
        let refused = addresses.assign(LeaseId(2), &[name("a"), name("b")]).unwrap_err();
        assert!(refused.to_string().contains("1 free addresses"), "{refused}");
        assert_eq!(addresses.count(), (2, 1));

        let again = open();
        let both = again.assign(LeaseId(1), &[name("mail"), name("web")]).unwrap();
        assert_eq!((both["mail"], both.len()), (first["mail"], 2));
        assert_ne!(both["mail"], both["web"]);
        again.release(LeaseId(1)).unwrap();
        assert_eq!(open().count(), (2, 2));
        std::fs::write(dir.path().join("addresses.json"), "{").unwrap();
        assert!(AddressLeases::open(dir.path().join("addresses.json"), pool.clone()).is_err());
    }
}
