//! What clients need to reach the server.

use alloy_primitives::hex;
use iono_storage::Vault;
use serde::Serialize;

/// The region that clients are told. They may sign for any other too.
pub(crate) const REGION: &str = "us-east-1";

/// The address and the credentials. These follow from the vault's keys, and do not reveal them.
#[derive(Clone, Serialize)]
pub struct Settings {
    /// The server's endpoint.
    pub url: String,
    /// The region that signatures name.
    pub region: &'static str,
    /// The S3 access key, which names the secret key.
    pub access_key: String,
    /// The secret key, which signs S3 requests.
    pub secret_key: String,
    /// The bearer token of the file API.
    pub token: String,
}

impl Settings {
    /// The settings of a server on this port of loopback.
    #[must_use]
    pub fn new(vault: &Vault, port: u16) -> Self {
        let access_key = hex::encode_upper(&vault.secret("ionosphere s3 access key 1")[..8]);
        Self {
            url: format!("http://127.0.0.1:{port}"),
            region: REGION,
            access_key: format!("IONO{access_key}"),
            secret_key: hex::encode(&vault.secret("ionosphere s3 secret key 1")[..20]),
            token: hex::encode(vault.secret("ionosphere file api token 1")),
        }
    }

    /// Shell lines that configure aws, boto3, restic, and the remote `iono:` of rclone.
    #[must_use]
    pub fn exports(&self) -> String {
        let Self { url, region, access_key, secret_key, token } = self;
        format!(
            "export AWS_ENDPOINT_URL={url} AWS_DEFAULT_REGION={region}\n\
             export AWS_ACCESS_KEY_ID={access_key} AWS_SECRET_ACCESS_KEY={secret_key}\n\
             export RCLONE_CONFIG_IONO_TYPE=s3 RCLONE_CONFIG_IONO_PROVIDER=Other\n\
             export RCLONE_CONFIG_IONO_ENDPOINT={url} RCLONE_CONFIG_IONO_ENV_AUTH=true\n\
             export IONO_FILES_TOKEN={token}\n\
             # restic --repo s3:{url}/BUCKET"
        )
    }
}
