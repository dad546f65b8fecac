//! The record of accesses to a lease, as its tenant reads it (SP-54).

use std::net::IpAddr;

use alloy_primitives::Address;
use serde::{Deserialize, Serialize};

use crate::{AccessRecord, Outcome};

/// Who has used a lease's API, or has tried to.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct LeaseAccesses {
    /// The accesses to the lease, oldest first.
    pub accesses: Vec<AccessEntry>,
    /// The number of allowed requests that the record had no more room for.
    pub dropped_allowed: u64,
    /// The number of refused requests that the record had no more room for.
    pub dropped_refused: u64,
}

/// One request, or several equal ones within an hour.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct AccessEntry {
    /// Unix time of the first request, in seconds.
    pub first_at: u64,
    /// Unix time of the last request, in seconds.
    pub last_at: u64,
    /// The number of requests.
    pub count: u64,
    /// The kind of request, such as `shell`, `logs` or `put_manifest`.
    pub action: String,
    /// `allowed`, `refused`, or `cut_off` for an open stream whose caller lost its right.
    pub outcome: String,
    /// The error's code, unless the request was allowed.
    pub code: Option<String>,
    /// The account that signed, if it was authenticated.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub account: Option<Address>,
    /// The pin of the caller's TLS key.
    pub key: Option<String>,
    /// The caller's IP address. A light node does not learn it from its gateway.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub address: Option<IpAddr>,
}

impl From<&AccessRecord> for AccessEntry {
    fn from(record: &AccessRecord) -> Self {
        let outcome = match record.outcome {
            Outcome::Allowed => "allowed",
            Outcome::Refused(_) => "refused",
            Outcome::CutOff(_) => "cut_off",
        };
        let code = match &record.outcome {
            Outcome::Allowed => None,
            Outcome::Refused(code) | Outcome::CutOff(code) => Some(code.clone()),
        };
        let peer = record.peer.ip().to_canonical();
        Self {
            first_at: record.at,
            last_at: record.at,
            count: 1,
            action: record.action.name().to_owned(),
            outcome: outcome.to_owned(),
            code,
            account: record.account,
            key: record.key.clone(),
            // A tunnel ends on the machine itself, and its address says nothing about the caller.
            address: (!peer.is_loopback()).then_some(peer),
        }
    }
}
