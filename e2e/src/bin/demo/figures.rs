//! What the demo measures: the figures of each stage, as they are written to `target/demo.json`.

use std::path::Path;

use anyhow::Result;
use iono_e2e::economy::EconomyFigures;
use iono_e2e::eras::EraFigures;
use iono_e2e::functions::scenario::FunctionFigures;
use iono_e2e::services::scenario::ServiceFigures;
use iono_e2e::storage_recovery::StorageFigures;
use iono_e2e::timeline::Row;
use iono_e2e::vpn::scenario::VpnFigures;
use serde::Serialize;

use crate::stage::Stage;

/// The whole of `target/demo.json`. Stages that did not run have no figures.
#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct Figures {
    pub(crate) runtime: String,
    pub(crate) stages: Vec<Stage>,
    #[serde(flatten)]
    pub(crate) rent: Option<RentFigures>,
    #[serde(flatten)]
    pub(crate) update: Option<UpdateFigures>,
    #[serde(flatten)]
    pub(crate) market: Option<MarketFigures>,
    #[serde(flatten)]
    pub(crate) light_node: Option<LightNodeFigures>,
    #[serde(flatten)]
    pub(crate) jobs: Option<JobFigures>,
    #[serde(flatten)]
    pub(crate) quorum: Option<QuorumFigures>,
    #[serde(flatten)]
    pub(crate) portal: Option<PortalFigures>,
    #[serde(flatten)]
    pub(crate) slark: Option<SlarkFigures>,
    #[serde(flatten)]
    pub(crate) eras: Option<EraFigures>,
    #[serde(flatten)]
    pub(crate) services: Option<ServiceFigures>,
    #[serde(flatten)]
    pub(crate) storage: Option<StorageFigures>,
    #[serde(flatten)]
    pub(crate) functions: Option<FunctionFigures>,
    #[serde(flatten)]
    pub(crate) vpn: Option<VpnFigures>,
    #[serde(flatten)]
    pub(crate) economy: Option<EconomyFigures>,
    /// Sum over all payment tokens of the difference between the escrow's balance and its accounts.
    pub(crate) wei_unaccounted: u128,
    pub(crate) timeline: Vec<Row>,
}

#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct RentFigures {
    /// From the start of `make demo`, with installing and building, to the first answer of a rented container.
    pub(crate) seconds_to_first_url: f64,
    pub(crate) http_status: u16,
    pub(crate) blocks_order_to_lease: u64,
    pub(crate) blocks_lease_to_confirm: u64,
    /// An endpoint that shows each block so much later shows the seed of a match later too.
    pub(crate) rpc_lag_blocks: u64,
}

#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct UpdateFigures {
    pub(crate) requests_during_update: u64,
    pub(crate) failed_requests_during_update: u64,
}

#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct MarketFigures {
    /// Median of `iono deploy` over the median of the same container started with the engine's own commands.
    pub(crate) manifest_to_http_ratio: f64,
    pub(crate) manifest_to_http_seconds: Vec<f64>,
    pub(crate) by_hand_seconds: Vec<f64>,
    pub(crate) bids_at_second_order: u64,
    pub(crate) gas: Gas,
}

/// Gas of whole transactions, from receipts of the second order of a funded wallet, its lease and its provider.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub(crate) struct Gas {
    pub(crate) create_order: u64,
    pub(crate) place_bid: u64,
    pub(crate) resolve: u64,
    pub(crate) confirm: u64,
    pub(crate) settle: u64,
    pub(crate) cash_out: u64,
    pub(crate) close: u64,
    /// From a wallet that exists and is empty.
    pub(crate) permit_and_create: u64,
}

#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct LightNodeFigures {
    /// Of the first request through the tunnel.
    pub(crate) fizz_http_status: u16,
    /// From the return of its network to the next answer at the same URL.
    pub(crate) fizz_seconds_to_resume: f64,
    /// For the time without network.
    pub(crate) fizz_wei_billed_while_down: u128,
}

#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct JobFigures {
    /// Tasks whose output is here, and right.
    pub(crate) job_tasks_done: u64,
    pub(crate) job_leases_left: u64,
    /// In dollars, by the tenant's balances.
    pub(crate) job_over_budget: f64,
}

#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct QuorumFigures {
    pub(crate) operators: u64,
    /// Killed, or signing a wrong result.
    pub(crate) operators_faulty: u64,
    /// Orders that the quorum matched after that.
    pub(crate) matches_after_fault: u64,
    pub(crate) liars_slashed: u64,
}

#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct PortalFigures {
    /// From the click on "Deploy" to the answer of the URL.
    pub(crate) portal_seconds_to_url: f64,
    /// What the wallet had to confirm meanwhile.
    pub(crate) portal_prompts: u64,
}

#[derive(Debug, Clone, Default, Serialize)]
pub(crate) struct SlarkFigures {
    /// Providers that were challenged, summed over the slots.
    pub(crate) challenges: u64,
    /// Providers that are suspended since they have less than they registered, or are offline.
    pub(crate) cheaters_found: u64,
    /// Honest providers that failed or were found offline.
    pub(crate) honest_failed: u64,
    pub(crate) tenants_refunded: u64,
    /// Seconds that a tenant does not pay, since the provider was offline.
    pub(crate) seconds_refunded: u64,
    /// Their price in the token's smallest unit.
    pub(crate) refund: u64,
}

impl Figures {
    /// Writes them as JSON.
    pub(crate) fn write(&self, path: impl AsRef<Path>) -> Result<()> {
        if let Some(folder) = path.as_ref().parent() {
            std::fs::create_dir_all(folder)?;
        }
        Ok(std::fs::write(path, serde_json::to_string_pretty(self)? + "\n")?)
    }
}
