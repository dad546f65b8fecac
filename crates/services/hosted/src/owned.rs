//! Reads and changes the description of a hosted service as its owner. The description is a file in the host, the lease
//! that runs the controller, where the host's provider can rewrite it.
//!
//! So the owner [seals](crate::seal) each description with a hash that takes the owner's key, and believes no other.
//! The provider could still bring back an older sealed one, for example with an API key that was removed since. So this
//! machine keeps a copy of the last one that it has seen, and refuses one that was not made from that.

use std::path::PathBuf;

use async_trait::async_trait;
use iono_client::{Error, ErrorKind, PrivateKeySigner, Result};
use iono_controller::folder::DESCRIPTION_FILE;
use iono_controller::{Control, Description, Folder, Status};
use tokio::sync::Mutex;

use crate::host::Host;
use crate::manifest::HostManifest;
use crate::seal::{Seal, SealedFields};

/// The description that this machine has seen last. With it, a lost host is replaced without losing the API keys.
const COPY_FILE: &str = "hosted.json";

/// The way to a hosted controller.
pub struct OwnedHost {
    /// The lease in which the controller runs.
    pub host: Host,
    seal: Seal,
    copy_file: PathBuf,
    /// What was sealed with the description that [`Control::description`] has given last.
    given: Mutex<Option<SealedFields>>,
}

impl OwnedHost {
    /// Fails unless `owner` is the key of the spending key's owner. `folder` is the service's folder on this machine,
    /// which need not exist.
    pub fn new(host: Host, owner: &PrivateKeySigner, folder: &Folder) -> Result<Self> {
        let key = &host.service.key;
        if key.owner() != owner.address() {
            let why = format!("only {} can change the hosted service {}", key.owner(), host.service.name);
            return Err(Error::new(ErrorKind::Refused, why).hint("run this command with the owner's key"));
        }
        let seal = Seal::new(owner, key.contract(), host.lease.id());
        Ok(Self { host, seal, copy_file: folder.path().join(COPY_FILE), given: Mutex::default() })
    }

    /// What the owner has sent to the host last, from any machine.
    pub(crate) async fn read(&self) -> Result<(Description, SealedFields)> {
        // The copy is read first. Otherwise another command on this machine could update both between the two reads,
        // and the host's file would look older than the copy.
        let seen = self.read_copy()?.and_then(|copy| self.seal.open(&copy));
        let file = self.read_file().await?;
        let fields = self.seal.open(&file).ok_or_else(|| self.distrust("is not one that you sent"))?;
        if seen.is_some_and(|seen| !fields.continues(&seen)) {
            let error = self.distrust("lacks a change that this computer has seen");
            let advice = error.hint.clone().unwrap_or_default();
            let copy = self.copy_file.display();
            return Err(
                error.hint(format!("{advice}. If two of your computers changed it at once, delete {copy}"))
            );
        }
        let description = Description::from_json(&file)?;
        iono_private_files::write_private(&self.copy_file, &file)?;
        Ok((description, fields))
    }

    /// Seals a description and writes it to the host. `history` has the ids that were sealed with the description that
    /// the caller has read and changed, and is empty for a new host. Fails if the host has another sealed description
    /// by now.
    pub(crate) async fn write(
        &self,
        description: &Description,
        manifest: &HostManifest,
        history: &[u64],
    ) -> Result<()> {
        // The whole file is replaced, so writing now would undo a change that another computer has made since the read.
        if self.seal.open(&self.read_file().await?).is_some_and(|present| present.history != history) {
            let why = format!("another computer has changed {} meanwhile", self.host.service.name);
            return Err(Error::new(ErrorKind::Failed, why).hint("repeat the command"));
        }
        let sealed = self.seal.close(&description.to_json(), &SealedFields::after(history, manifest.clone()));
        self.host.volume.write(DESCRIPTION_FILE, &sealed).await.map_err(|error| self.unreachable(error))?;
        // This comes last, so that the copy is never newer than what an honest host has.
        iono_private_files::write_private(&self.copy_file, &sealed)
    }

    /// The description that this machine has seen last. Another machine may have changed the service since.
    pub(crate) fn copy_of_description(&self) -> Result<Option<Description>> {
        self.read_copy()?.map(|copy| Description::from_json(&copy)).transpose()
    }

    /// The host's file, which is empty if there is none.
    async fn read_file(&self) -> Result<Vec<u8>> {
        let reading =
            self.host.volume.read(DESCRIPTION_FILE).await.map_err(|error| self.unreachable(error))?;
        Ok(reading.content.unwrap_or_default())
    }

    fn read_copy(&self) -> Result<Option<Vec<u8>>> {
        self.copy_file
            .exists()
            .then(|| iono_private_files::read_bytes(&self.copy_file, ErrorKind::Setup))
            .transpose()
    }

    fn distrust(&self, fault: &str) -> Error {
        let name = &self.host.service.name;
        let why = format!("the description of {name} in lease {} {fault}", self.host.lease.id());
        Error::new(ErrorKind::Provider, why).hint(format!(
            "its provider may have changed it; `iono spending-key revoke {name}` stops that host, and \
             `iono service up {name} --hosted` then starts another"
        ))
    }

    fn unreachable(&self, error: Error) -> Error {
        let name = &self.host.service.name;
        let why =
            format!("cannot reach the host of {name} in lease {}: {}", self.host.lease.id(), error.message);
        Error::new(error.kind, why)
            .hint(format!("try again; if the host is lost, `iono service up {name} --hosted` replaces it"))
    }
}

#[async_trait]
impl Control for OwnedHost {
    async fn description(&self) -> Result<Option<Description>> {
        let (description, fields) = self.read().await?;
        *self.given.lock().await = Some(fields);
        Ok(Some(description))
    }

    async fn set_description(&self, description: &Description) -> Result<()> {
        let given = self.given.lock().await.take();
        let base = given
            .ok_or_else(|| Error::new(ErrorKind::Failed, "a host's description is read before it is set"))?;
        self.write(description, &base.host, &base.history).await
    }

    async fn status(&self) -> Result<Option<Status>> {
        self.host.read_status().await.map_err(|error| self.unreachable(error))
    }
}
