//! Reads the layers and the configuration of an image straight from its registry, without the container engine. A
//! provider does this to check that a tenant's registry really has the layers that it lists.

use std::time::Duration;

use iono_runtime::blobs::BlobDigest;
use reqwest::Response;
use serde_json::Value;

use crate::REGISTRY_TIMEOUT;
use crate::allowed_addresses::AllowedAddresses;
use crate::client::documents::{Documents, describe};
use crate::client::{Login, Reference, Registry};
use crate::platforms::{build_for, within};

/// Maximum number of layers of an image; engines run none with more.
const MAX_LAYERS: usize = 128;
/// How long a download may stall.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);
const LOCAL_ARCHITECTURE: &str = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };

/// A layer or a configuration. Both digests are what the registry states; neither was checked against any bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Part {
    /// The digest of the part's unpacked bytes, by which engines know it.
    pub content: BlobDigest,
    /// The digest under which the registry stores it.
    pub blob: BlobDigest,
}

/// An image at its registry. Errors are reasons for people.
pub struct RemoteImage<'a> {
    pub(crate) reference: Reference,
    pub(crate) login: Option<Login<'a>>,
    pub(crate) allowed: AllowedAddresses,
}

impl RemoteImage<'_> {
    /// The layers and the configuration of the image's build for this machine.
    ///
    /// # Errors
    /// Why the registry does not tell.
    pub async fn parts(&self) -> Result<Vec<Part>, String> {
        let documents = within(REGISTRY_TIMEOUT, Documents::open(self.registry()?)).await?;
        let manifest = match documents.root["manifests"].as_array() {
            Some(entries) => {
                let entry = build_for(LOCAL_ARCHITECTURE, entries).ok_or("it has no build for Linux")?;
                within(REGISTRY_TIMEOUT, documents.fetch("manifests", entry)).await?
            }
            None => documents.root.clone(),
        };
        let configuration = within(REGISTRY_TIMEOUT, documents.fetch("blobs", &manifest["config"])).await?;
        parts_of(&manifest, &configuration).ok_or_else(|| "its manifest is malformed".to_owned())
    }

    /// Begins to download a blob. Each download logs in anew, since a token may last only a minute.
    ///
    /// # Errors
    /// Why the registry does not serve it.
    pub async fn download(&self, blob: BlobDigest) -> Result<Download, String> {
        within(STALL_TIMEOUT, self.registry()?.open_blob(blob)).await.map(Download)
    }

    fn registry(&self) -> Result<Registry<'_>, String> {
        Registry::new(&self.reference, self.login, self.allowed).map_err(describe)
    }
}

/// The unverified bytes of a blob.
pub struct Download(Response);

impl Download {
    /// The next bytes; `None` at the end.
    ///
    /// # Errors
    /// If the download breaks or stalls.
    pub async fn next_piece(&mut self) -> Result<Option<Vec<u8>>, String> {
        let piece = within(STALL_TIMEOUT, async { self.0.chunk().await.map_err(describe) }).await?;
        Ok(piece.map(Vec::from))
    }
}

fn parts_of(manifest: &Value, configuration: &Value) -> Option<Vec<Part>> {
    let digest = |value: &Value| value.as_str()?.parse::<BlobDigest>().ok();
    let of_configuration = digest(&manifest["config"]["digest"])?;
    let mut parts = vec![Part { content: of_configuration, blob: of_configuration }];
    let contents = configuration["rootfs"]["diff_ids"].as_array()?;
    for (content, layer) in contents.iter().zip(manifest["layers"].as_array()?).take(MAX_LAYERS) {
        parts.push(Part { content: digest(content)?, blob: digest(&layer["digest"])? });
    }
    Some(parts)
}
