//! The content of a job's `job.json`.

use std::collections::BTreeSet;

use iono_client::Address;
use serde::{Deserialize, Serialize};

use crate::spec::JobSpec;

/// What stays the same while a job runs.
#[derive(Serialize, Deserialize)]
pub(crate) struct Description {
    /// The version of the format of the job's files.
    pub(crate) version: u32,
    pub(crate) id: String,
    /// In Unix seconds.
    pub(crate) created: u64,
    pub(crate) chain_id: u64,
    pub(crate) order_book: Address,
    pub(crate) account: Address,
    /// The id of the payment token. Its symbol and decimals follow, so that a summary needs no chain.
    pub(crate) token: u16,
    pub(crate) symbol: String,
    pub(crate) decimals: u8,
    /// The tasks that another provider repeats.
    pub(crate) verified_tasks: BTreeSet<u32>,
    /// Whether only attested providers may run it, also when another client resumes it.
    #[serde(default)]
    pub(crate) attested_only: bool,
    pub(crate) spec: JobSpec,
}
