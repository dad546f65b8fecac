//! A manifest that needs no file of the tenant's machine any more, so that a program can store it and order it again.

use iono_manifest::{LeaseManifest, Mode, Project};
use iono_primitives::{Attributes, Region};
use serde::{Deserialize, Serialize};

use super::Manifest;

/// The processors that a manifest can ask for.
const ARCHITECTURES: [&str; 2] = ["amd64", "arm64"];

/// A manifest whose images are built and whose secrets are read. It has neither price nor duration.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PreparedManifest {
    /// What the provider gets, with the secrets.
    pub lease: LeaseManifest,
    /// Where the manifest may run.
    pub placement: Placement,
}

/// The conditions of a manifest that its provider does not get.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Placement {
    /// Whether the manifest runs on light nodes.
    pub light_nodes: bool,
    /// The preferred region.
    pub region: Region,
    /// Whether the region is a condition.
    pub strict_region: bool,
    /// Whether only providers with checked hardware may bid.
    pub verified: bool,
    /// Whether the manifest has to be ordered with [`Client::attested_only`](crate::Client::attested_only).
    pub attested: bool,
    /// The lowest trust tier that is accepted; 0 for any.
    pub trust_tier: u8,
    /// The lowest tiers of attributes that are accepted.
    pub attributes: Attributes,
    /// The providers that may bid, by number or address; empty for all.
    pub providers: Vec<String>,
    /// The only processor that the manifest accepts.
    pub architecture: Option<String>,
}

impl PreparedManifest {
    /// The manifest to order. Without a highest price in the order's options, its size sets one.
    pub fn manifest(&self) -> Manifest {
        let text = String::from_utf8_lossy(&self.lease.canonical()).into_owned();
        Manifest { placement: Some(self.placement.clone()), ..Manifest::from_text(text) }
    }
}

impl Placement {
    pub(super) fn apply(&self, project: &mut Project) {
        project.architecture =
            ARCHITECTURES.into_iter().find(|name| self.architecture.as_deref() == Some(name));
        let deployment = &mut project.deployment;
        deployment.mode = if self.light_nodes { Mode::Fizz } else { Mode::Provider };
        deployment.region = self.region;
        deployment.strict_region = self.strict_region;
        deployment.verified = self.verified;
        deployment.trust_tier = self.trust_tier;
        deployment.attributes.clone_from(&self.attributes);
        deployment.providers.clone_from(&self.providers);
    }
}
