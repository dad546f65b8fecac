//! The local record of a deployment, by which it can be continued: salt and manifest, stored by the manifest's
//! hash. If it is lost, the provider returns both (`GET manifest`), and the leases are on the chain.

use alloy::primitives::{Address, B256};
use iono_error::{Error, ErrorContext, ErrorKind, Result};
use iono_lease_api::SaltedManifest;
use iono_reader::chain::Chain;
use serde::{Deserialize, Serialize};

/// A manifest with its salt and the progress of its deployment.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeploymentRecord {
    /// The market's chain.
    pub chain_id: u64,
    /// The market's order book.
    pub order_book: Address,
    /// The account that deployed.
    pub account: Address,
    /// The manifest's salted hash, which is the record's key.
    pub hash: B256,
    /// The salt of that hash.
    pub salt: B256,
    /// Canonical form, with secrets.
    pub manifest: String,
    /// Set once the order is in a block.
    pub order: Option<u64>,
    /// Whether the provider has the manifest, or an update has replaced it.
    pub done: bool,
    /// Time of creation in unix seconds.
    pub created: u64,
    /// The name in the tenant's manifest file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Id of the process that last worked on it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub process: Option<u32>,
}

impl DeploymentRecord {
    pub(crate) fn new(
        chain: &Chain,
        account: Address,
        manifest: &SaltedManifest,
        name: Option<&str>,
    ) -> Result<Self> {
        let text = String::from_utf8(manifest.canonical().to_vec())
            .or_fail(ErrorKind::Manifest, "the canonical manifest is no text")?;
        Ok(Self {
            chain_id: chain.book.chain_id,
            order_book: chain.book.order_book,
            account,
            hash: manifest.hash(),
            salt: manifest.salt(),
            manifest: text,
            order: None,
            done: false,
            created: iono_time::unix_now(),
            name: name.map(str::to_owned),
            process: Some(std::process::id()),
        })
    }

    /// Whether another process is still working on it.
    pub(crate) fn is_in_progress(&self) -> bool {
        // This process's own id does not count: in a container, an earlier process that died may have had the same one.
        let other = self.process.filter(|id| *id != std::process::id());
        let Some(id) = other.and_then(|id| i32::try_from(id).ok()).filter(|id| *id > 0) else { return false };
        // After a reboot, another program may have the id; only Linux tells which one.
        let program = |id: &str| std::fs::read_to_string(format!("/proc/{id}/comm")).ok();
        let is_running = nix::sys::signal::kill(nix::unistd::Pid::from_raw(id), None).is_ok();
        is_running && program(&id.to_string()) == program("self")
    }

    /// The stored manifest, checked against its hash.
    pub fn salted(&self) -> Result<SaltedManifest> {
        let salted = SaltedManifest::decode(self.salt, self.manifest.clone().into_bytes().into())
            .or_fail(ErrorKind::Manifest, "the kept manifest cannot be read")?;
        if salted.hash() == self.hash {
            Ok(salted)
        } else {
            Err(Error::new(
                ErrorKind::Manifest,
                format!("the kept manifest does not have the hash {}", self.hash),
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reused_process_id_is_no_deployment_in_progress() {
        let file = |process| DeploymentRecord {
            chain_id: 1,
            order_book: Address::ZERO,
            account: Address::ZERO,
            hash: B256::ZERO,
            salt: B256::ZERO,
            manifest: String::new(),
            order: None,
            done: false,
            created: 0,
            name: None,
            process: Some(process),
        };
        assert!(!file(std::process::id()).is_in_progress(), "this process has just started");
        assert!(!file(std::os::unix::process::parent_id()).is_in_progress(), "the parent is another program");
    }
}
