//! Reads the JSON documents that describe an image: its index, manifests and configurations.

use http::Method;
use iono_runtime::blobs::BlobDigest;
use iono_runtime::error::with_causes;
use reqwest::Response;
use serde_json::Value;

use super::{Admitted, Authorization, Registry, RegistryResponse};

/// The size of a manifest that the OCI distribution specification asks clients to support.
const MAX_DOCUMENT_BYTES: usize = 4 << 20;

/// An image at a registry that has let this client in. Errors are reasons for people.
pub(crate) struct Documents<'a> {
    registry: Registry<'a>,
    authorization: Authorization<'a>,
    /// The index or manifest that the image's tag or digest names.
    pub(crate) root: Value,
}

impl<'a> Documents<'a> {
    pub(crate) async fn open(registry: Registry<'a>) -> Result<Self, String> {
        let admitted = registry.admit(Method::GET).await?;
        let root = read_json(admitted.response).await?;
        Ok(Self { registry, authorization: admitted.authorization, root })
    }

    /// The document that a descriptor names, among the `manifests` or the `blobs`.
    pub(crate) async fn fetch(&self, kind: &str, descriptor: &Value) -> Result<Value, String> {
        // The digest becomes part of a URL.
        let is_plain =
            |digest: &&str| digest.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b':');
        let digest = descriptor["digest"].as_str().filter(is_plain).ok_or("its manifest is malformed")?;
        let resource = format!("{kind}/{digest}");
        let response = self.registry.request(Method::GET, &resource, &self.authorization).await;
        read_json(response.map_err(describe)?).await
    }
}

impl<'a> Registry<'a> {
    /// The response with a blob of the image's repository.
    pub(crate) async fn open_blob(&self, blob: BlobDigest) -> Result<Response, String> {
        let authorization = self.admit(Method::HEAD).await?.authorization;
        let response = self.request(Method::GET, &format!("blobs/{blob}"), &authorization).await;
        successful(response.map_err(describe)?)
    }

    async fn admit(&self, method: Method) -> Result<Admitted<'a>, String> {
        self.log_in(method).await.map_err(describe)?.map_err(|answer| match answer {
            RegistryResponse::Refused(reason) | RegistryResponse::Unknown(reason) => reason,
            _ => "the registry's token server is not available".to_owned(),
        })
    }
}

fn successful(response: Response) -> Result<Response, String> {
    if !response.status().is_success() {
        return Err(format!("the registry says {}", response.status()));
    }
    Ok(response)
}

async fn read_json(response: Response) -> Result<Value, String> {
    let mut response = successful(response)?;
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(describe)? {
        body.extend_from_slice(&chunk);
        if body.len() > MAX_DOCUMENT_BYTES {
            return Err(format!("the registry's answer has more than {MAX_DOCUMENT_BYTES} bytes"));
        }
    }
    serde_json::from_slice(&body).map_err(|_| "the registry's answer is no JSON".to_owned())
}

/// Registries redirect to signed URLs, which do not belong in a message.
pub(crate) fn describe(error: reqwest::Error) -> String {
    with_causes(&error.without_url())
}
