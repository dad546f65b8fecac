//! What a controller has read from the chain, the providers and its gateway.
//!
//! Times of the chain are given as durations from its newest block, so the controller's clock need not agree with it.
//! Amounts are in the smallest unit of the spending key's token.

use std::time::Duration;

use iono_primitives::{LeaseId, ProviderId};
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::settings::Version;

/// All that one decision is based on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Observation {
    /// The controller's clock. Only differences count.
    pub now: Timestamp,
    /// For how long this run of the controller has lasted, by a clock that nobody can set.
    pub uptime: Duration,
    /// What the chain says, or `None` if it does not answer or makes no blocks.
    pub chain: Option<ChainView>,
    /// Highest number of requests that were in flight or waiting at the gateway since the last decision.
    pub peak_requests: u32,
    /// Whether any provider of the market has answered in the last few seconds. It tells dead providers from a cut
    /// link of the controller, and matters only while all replicas are [`Health::Unreachable`].
    pub reaches_providers: bool,
    /// What has become of the last [`Action::Order`](crate::Action::Order).
    pub last_order: LastOrder,
}

/// What has become of the controller's last order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LastOrder {
    /// There was none, or [`ChainView::replicas`] has it, or its failure was reported before.
    Settled,
    /// It is being prepared or was sent, so it may still appear on the chain.
    Underway,
    /// Nothing was sent, since no provider could take it. This is reported once.
    NoProvider,
    /// It has failed for another reason, and will not appear on the chain. This is reported once.
    Failed,
}

/// The service's state on the chain, with the health of its replicas.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChainView {
    /// Who may order for the service.
    pub claim: Claim,
    /// Whether the spending key can be used.
    pub key: KeyState,
    /// What the controller can spend.
    pub funds: Funds,
    /// All open orders and leases of the service.
    pub replicas: Vec<Replica>,
    /// The orders and leases that have ended since the last view. It does no harm to list one again.
    pub ended: Vec<Ended>,
}

/// Which controller may order for the service. The chain takes orders only from the one that has claimed it last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Claim {
    /// This run of this controller.
    Ours,
    /// Another controller.
    Other,
    /// Nobody: `iono service down` has ended the service.
    Ended,
}

/// Whether a spending key can be used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyState {
    /// The controller's signer has its rights.
    Valid {
        /// Time until the key expires.
        time_left: Duration,
    },
    /// Its time is over.
    Expired,
    /// The owner has revoked it, or has named another signer.
    Revoked,
}

/// What a controller can spend, and what an order takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Funds {
    /// What is left of the key's daily limit.
    pub limit_left: u128,
    /// The free balance of the key's escrow account.
    pub balance: u128,
    /// What an order reserves: its highest price for the whole duration, with both fees.
    pub order_reserve: u128,
    /// The free balance without which the market refuses an order: the larger of the market's minimum and the bracket,
    /// which is the balance that it asks for an order of this size.
    pub order_deposit: u128,
    /// Number of extensions or closes whose gas the signer can pay at the present price.
    pub transactions_left: u64,
}

/// An open order or lease of the service.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Replica {
    /// The number of the replica's order and lease.
    pub id: LeaseId,
    /// The version of its manifest. A manifest that the controller does not know gets any other value.
    pub version: Version,
    /// How far the replica's order has come.
    pub phase: Phase,
}

/// How far an order has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    /// The order is open, and several providers may take it.
    Ordered,
    /// This provider has won the order or is named by it, and has not confirmed it yet.
    Pending(ProviderId),
    /// The lease is active or paused, and its time has not run out.
    Running(Lease),
}

/// A confirmed lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lease {
    /// The provider that runs the lease.
    pub provider: ProviderId,
    /// Time since its confirmation.
    pub age: Duration,
    /// Time until its paid time ends.
    pub time_left: Duration,
    /// What an extension by one hour locks, with the payer's fee, rounded up.
    pub hourly_cost: u128,
    /// Whether the chain lets it be extended. It does not while the provider drains, or while the lease's rate is above
    /// the key's highest.
    pub can_extend: bool,
    /// Whether its provider has announced maintenance.
    pub has_notice: bool,
    /// Whether the replica serves.
    pub health: Health,
    /// Number of the gateway's requests that it is answering now.
    pub requests: u32,
    /// How far its provider has come with the manifest that the chain names. It matters only with volumes.
    pub rollout: Rollout,
    /// Whether it can be updated in place to the wanted version.
    pub takes_wanted: bool,
    /// Whether it can be updated in place to the version to go back to.
    pub takes_fallback: bool,
}

/// How far a provider has come with the manifest that the chain names for a lease.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Rollout {
    /// The provider has not said, has no manifest at all, or waits for the lease's volumes.
    #[default]
    Unknown,
    /// The provider runs an earlier manifest.
    Unsent,
    /// The provider fetches the images, and has not touched a container yet.
    Fetching,
    /// The provider replaces or starts containers, or cannot.
    Starting(Problem),
    /// All containers have been as the manifest says. That stays so until the next manifest.
    Done,
}

/// Whether a replica serves, as far as the controller can tell.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Health {
    /// The replica answers the gateway's probes, over the path that visitors take.
    Serving,
    /// The replica does not answer the probes, but its provider answers on the lease API.
    NotServing(Problem),
    /// Neither the replica nor its provider answers, or they have not been asked yet.
    Unreachable,
}

/// Why a workload does not serve, according to its provider.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Problem {
    /// The provider names no lasting problem: the workload is being uploaded, is starting, or hangs.
    NoAnswer,
    /// Its image cannot be pulled.
    ImageUnavailable,
    /// Its process keeps ending.
    Crashes,
    /// The provider refuses its manifest.
    Refused,
}

impl Problem {
    /// The problem as a clause about a replica.
    #[must_use]
    pub fn describe(self) -> &'static str {
        match self {
            Self::NoAnswer => "it does not answer",
            Self::ImageUnavailable => "its image cannot be pulled",
            Self::Crashes => "its process keeps ending",
            Self::Refused => "its manifest is refused",
        }
    }
}

/// An order or lease of the service that is over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ended {
    /// The number of the order or lease.
    pub id: LeaseId,
    /// The version of its manifest.
    pub version: Version,
    /// Why the order or lease is over.
    pub cause: EndCause,
}

/// Why an order or lease is over.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EndCause {
    /// The order is void.
    NoBids,
    /// This provider did not confirm the lease, gave it up, or was proven down.
    Provider(ProviderId),
    /// This provider closed the lease and blamed the workload.
    Workload(ProviderId, Problem),
    /// Its paid time ran out.
    Expired,
    /// It was cancelled or closed by its tenant, or its manifest did not arrive.
    Other,
}

impl Replica {
    pub(crate) fn lease(&self) -> Option<&Lease> {
        match &self.phase {
            Phase::Running(lease) => Some(lease),
            Phase::Ordered | Phase::Pending(_) => None,
        }
    }

    pub(crate) fn provider(&self) -> Option<ProviderId> {
        match &self.phase {
            Phase::Ordered => None,
            Phase::Pending(provider) => Some(*provider),
            Phase::Running(lease) => Some(lease.provider),
        }
    }

    pub(crate) fn is_serving(&self) -> bool {
        self.lease().is_some_and(|lease| lease.health == Health::Serving)
    }
}
