//! Small requests: a provider's price for new terms, and a restart.

use alloy_primitives::{B256, Bytes};
use iono_primitives::LeaseId;
use serde::{Deserialize, Serialize};

/// Request for the price of changing a lease (SP-23).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct QuoteRequest {
    /// `abi.encode(Spec)` of the new spec: what is hashed and submitted, byte for byte. At most 4 KiB.
    #[cfg_attr(test, schemars(with = "String"))]
    pub spec: Bytes,
    /// Maximum that the tenant would pay, in 1e-18 tokens per second. If the price is higher, an error names it.
    pub max_rate: Option<String>,
}

/// `LeaseBook.Quote` with the signature of the provider's hot key (EIP-712). The caller checks the signer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SignedQuote {
    /// Id of the lease.
    #[cfg_attr(test, schemars(with = "u64"))]
    pub lease: LeaseId,
    /// The version of the lease's manifest that the quote is for.
    pub version: u16,
    /// The present rate, in 1e-18 tokens per second.
    pub old_rate: String,
    /// keccak256 of the requested spec.
    #[cfg_attr(test, schemars(with = "String"))]
    pub spec_hash: B256,
    /// The new rate, in 1e-18 tokens per second.
    pub rate: String,
    /// Last second in which the quote can be used, unix time.
    pub expiry: u64,
    /// The signature of the provider's hot key, 65 bytes.
    #[cfg_attr(test, schemars(with = "String"))]
    pub signature: Bytes,
}

/// Restarts replicas one after the other; volumes stay.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RestartRequest {
    /// The service to restart; all services when absent.
    #[serde(default)]
    pub service: Option<String>,
}
