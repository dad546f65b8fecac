//! The `[acme]` section: certificates for tenants' own host names.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::ConfigError;

/// The certificate authority. With this section, each name that a lease accepts gets a certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Acme {
    /// The URL of the authority's ACME directory.
    pub directory: String,
    /// Whether the owner agrees to the authority's terms of service.
    pub agree_to_terms: bool,
    /// An e-mail address for the authority's notices.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub contact: Option<String>,
    /// PEM file with the root certificate of a private authority's own server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub root_certificate: Option<PathBuf>,
    /// Whether a name has to resolve to this provider's addresses before a certificate is ordered.
    pub check_dns: bool,
}

impl Default for Acme {
    fn default() -> Self {
        Self {
            directory: "https://acme-v02.api.letsencrypt.org/directory".to_owned(),
            agree_to_terms: false,
            contact: None,
            root_certificate: None,
            check_dns: true,
        }
    }
}

impl Acme {
    pub(super) fn validate(&self) -> Result<(), ConfigError> {
        let wrong = |key, why: &str| Err(ConfigError::Value { key, why: why.to_owned() });
        if !self.agree_to_terms {
            return wrong(
                "acme.agree_to_terms",
                "read the authority's terms of service, and set this to true",
            );
        }
        if !self.directory.starts_with("https://") {
            return wrong("acme.directory", "write an https:// URL");
        }
        Ok(())
    }
}
