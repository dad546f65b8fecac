//! The manifest of a node's lease. The owner orders it, and the provider compares it before it joins.

use alloy::primitives::B256;
use iono_client::Manifest;
use iono_function_protocol::definition::Definition;
use iono_function_protocol::manifest::document;
pub(crate) use iono_function_protocol::manifest::secrets_in;
pub use iono_function_protocol::manifest::{
    RUNNER_SERVICE, Secrets, function_of, replaceable_code, secrets_if_equal, shares_its_core,
};

/// What the owner orders for one node.
pub fn for_order(function: B256, definition: &Definition, secrets: &Secrets) -> Manifest {
    let mut manifest = Manifest::from_text(document(function, definition).to_string());
    for (name, value) in secrets {
        // A manifest drops one line end from a secret's file, so one is added here.
        manifest = manifest.attach(name, format!("{}\n", value.expose()));
    }
    manifest
}
