//! A lease of this provider: its facts as last read from the chain, and the state that only this host has.
//!
//! Downtime that the chain has billed is a debt to the tenant. The host gives it back by a pause that is dated back, or
//! by a refund. A pause cannot reach into settled time, so settlements wait for the debt, and the contract keeps them
//! behind the present by a margin, the holdback.

use std::time::Duration;

use alloy::primitives::{B256, U256};
use iono_bindings::LeaseWords;
use iono_lease_api::{BlobDigest, NetworkPeer};
use iono_primitives::money::format_decimal;
use iono_primitives::{LeaseId, LeaseState, WalletId};
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

use super::abuse_record::AbuseRecord;
use super::host_id::HostId;
use crate::allowance::Allowance;
use crate::market::lease_times::LeaseTimes as _;
use crate::order::LeaseSpec;

/// Value of a lease's `paused_by` when an arbiter paused it.
pub const ARBITER: u8 = 2;
/// The downtime, known or possible, beyond which a lease is not settled. The holdback covers less than that.
const MAX_UNREFUNDED: Duration = Duration::from_mins(5);
const SPON_DECIMALS: u8 = 18;

/// A lease and its state on this host. In its times, [`Timestamp::EPOCH`] stands for never.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lease {
    /// The lease's id, which is also that of its order.
    pub id: LeaseId,
    /// The block in which the lease was first seen.
    pub created: u64,
    /// Whether the lease has changed on chain since `facts` was read.
    pub stale: bool,
    /// Whether the lease is stale only because it changed again during its last read.
    #[serde(skip)]
    pub changed_during_read: bool,
    /// Whether the terms in `facts` may come from a block that a re-org removed.
    #[serde(rename = "reread")]
    pub terms_stale: bool,
    /// Block in which the terms changed last; 0 if they are still those of the order.
    #[serde(rename = "changed", default = "unknown_block")]
    pub terms_changed_in: u64,
    /// Block of a change that this host sent and that `facts` does not include yet. Nothing else is sent until
    /// then.
    #[serde(default)]
    pub sent_in: Option<u64>,
    /// Facts from the chain; `None` until they were read.
    pub facts: Option<LeaseFacts>,
    /// Ids of the lease's GPUs.
    pub devices: Vec<String>,
    /// When the lease's workload was last seen running, in unix seconds by this machine's clock; 0 for never.
    pub last_running: u64,
    /// Why the lease's workload does not run, if it fails.
    #[serde(rename = "trouble")]
    pub failure: Option<WorkloadFailure>,
    /// Whether the lease's workload, routes, ports and everything else on this host were removed, but for kept volumes.
    pub removed: bool,
    /// When the tenant was first warned of the present crashes, by this machine's clock.
    #[serde(rename = "told_of_crashes", default)]
    pub crash_notice_at: Timestamp,
    /// Set while the lease's persistent volumes are kept after its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<KeptVolumes>,
    /// Whether the tenant has asked for the lease's volumes to be deleted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub discards_volumes: bool,
    /// Whether the workload must not start before the tenant has restored its volumes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_restore: bool,
    /// The lease's place in a private network.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network: Option<Membership>,
    /// Hash of the last manifest whose workload was ready here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub working_manifest: Option<B256>,
    /// When bytes of a blob last arrived for the lease, by this machine's clock.
    #[serde(default)]
    pub last_upload_at: Timestamp,
    /// The time that the tenant does not pay for.
    #[serde(default)]
    pub downtime: Downtime,
    /// Set once the lease is known to have closed because nobody confirmed it in time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub missed_confirmation: Option<MissedConfirmation>,
    /// When this host found that it has lost records or data of the lease.
    #[serde(default)]
    pub records_since: Timestamp,
    /// Set when the lease's volumes were replaced with those of a backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<VolumeRestore>,
    /// The time of the last [`crate::service_note::ServiceNote`] that was written beside the lease's volumes.
    #[serde(default)]
    pub served_at: Timestamp,
    /// Who the tenant is, and what the owner of this host has decided against the lease.
    #[serde(default)]
    pub abuse: AbuseRecord,
    /// The lease's limits on traffic; `None` until this host has fixed them.
    #[serde(default = "Allowance::of_earlier_release")]
    pub traffic: Option<Allowance>,
}

/// The restore of a lease's volumes from its provider's backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeRestore {
    /// When the backup was made.
    pub backup_at: Timestamp,
    /// When the daemon noticed the restore.
    pub noticed_at: Timestamp,
    /// Whether the stored manifest may be that of the backup, and older than the one on chain.
    #[serde(default)]
    pub may_lack_manifest: bool,
}

/// What it cost that a lease was not confirmed in time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissedConfirmation {
    /// The stake that was slashed, in the smallest unit of SPON; `None` if no log of that was found.
    pub penalty: Option<U256>,
}

impl std::fmt::Display for MissedConfirmation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let cost = match self.penalty {
            Some(penalty) => format!("{} SPON", format_decimal(penalty, SPON_DECIMALS)),
            None => "the market's penalty".to_owned(),
        };
        write!(f, "missed the confirmation, which cost the provider {cost} of its stake")
    }
}

/// The count of a lease's downtime. Times are by this machine's clock, and [`Timestamp::EPOCH`] stands for never.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Downtime {
    /// The time up to which downtime was counted, in unix seconds.
    pub counted_at: u64,
    /// Downtime that the chain has billed, and that a pause has to give back.
    pub owed_seconds: u64,
    /// When the last of the owed seconds ended.
    pub owed_until: Timestamp,
    /// Downtime that the present pause does not cover. It is owed again when that pause ends.
    #[serde(rename = "deferred_seconds", with = "iono_time::seconds")]
    pub deferred: Duration,
    /// How long a killed workload has been billed, since the contract does not allow its close yet.
    #[serde(rename = "killed_seconds", with = "iono_time::seconds")]
    pub killed: Duration,
    /// Downtime of announced maintenance that was not worth a transaction of its own. The holdback covers it, so it
    /// does not keep a running lease from being settled.
    #[serde(rename = "gathered_seconds", with = "iono_time::seconds")]
    pub gathered: Duration,
    /// A debt that is being refunded. It is stored first, so that a restart repeats exactly the same call.
    pub refund: Option<Refund>,
    /// How long the present start has taken. That becomes downtime if it ends in a fault.
    #[serde(rename = "starting_seconds", with = "iono_time::seconds")]
    pub starting: Duration,
    /// Downtime that the tenant could have caused, since the last whole day without downtime.
    #[serde(rename = "doubtful_seconds", with = "iono_time::seconds")]
    pub doubtful: Duration,
    /// How many pauses were made for downtime that the tenant could have caused.
    pub doubtful_pauses: u32,
    /// Whether the last counted moment was downtime.
    pub is_down: bool,
    /// When there was downtime last.
    pub last_down_at: Timestamp,
    /// Whether a process of the lease was ever seen, ready or not.
    pub has_run: bool,
}

/// Downtime that is given back without a pause. Times are by the chain's clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refund {
    /// The first second of the downtime.
    pub from: Timestamp,
    /// The second after the downtime's last one.
    pub to: Timestamp,
}

impl Refund {
    /// The length of the downtime.
    #[must_use]
    pub fn length(self) -> Duration {
        self.to.saturating_duration_since(self.from)
    }
}

impl Downtime {
    /// The time up to which downtime was counted; `None` if it never was.
    #[must_use]
    pub fn counted_at(&self) -> Option<Timestamp> {
        (self.counted_at != 0).then_some(Timestamp::from_secs(self.counted_at))
    }

    /// Notes that downtime was counted up to this time.
    pub fn set_counted_at(&mut self, time: Timestamp) {
        self.counted_at = time.as_secs();
    }

    /// Downtime that the chain has billed, and that a pause has to give back.
    #[must_use]
    pub fn owed(&self) -> Duration {
        Duration::from_secs(self.owed_seconds)
    }

    /// The same count with this much owed.
    #[must_use]
    pub fn with_owed(self, owed: Duration) -> Self {
        Self { owed_seconds: owed.as_secs(), ..self }
    }

    /// Adds to the downtime that is owed.
    pub fn add_owed(&mut self, more: Duration) {
        self.owed_seconds += more.as_secs();
    }

    /// The time that is to be given back as soon as possible.
    #[must_use]
    pub fn unrefunded(&self) -> Duration {
        let being_refunded = self.refund.map_or(Duration::ZERO, Refund::length);
        self.owed() + self.deferred + self.killed + being_refunded
    }

    /// Whether anything is to be given back, now or later.
    #[must_use]
    pub fn has_debt(&self) -> bool {
        self.unrefunded() + self.gathered > Duration::ZERO
    }

    /// The same count with nothing to give back.
    #[must_use]
    pub fn without_debt(self) -> Self {
        Self {
            owed_seconds: 0,
            deferred: Duration::ZERO,
            killed: Duration::ZERO,
            gathered: Duration::ZERO,
            refund: None,
            ..self
        }
    }

    /// Whether an active lease may be settled. No pause can give back time that is settled.
    #[must_use]
    pub fn allows_settlement(&self, host_now: Timestamp) -> bool {
        let Some(counted_at) = self.counted_at() else { return true };
        let uncounted = host_now.saturating_duration_since(counted_at);
        self.unrefunded() + uncounted <= MAX_UNREFUNDED
    }
}

/// A lease's place in a private network.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Membership {
    /// How the other members of the network reach this lease.
    pub member: NetworkPeer,
    /// The other members of the network.
    pub peers: Vec<NetworkPeer>,
}

/// The volumes of a lease that has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeptVolumes {
    /// When the volumes are deleted, by this machine's clock.
    pub until: Timestamp,
    /// The size of the volumes in MiB.
    pub mib: u64,
    /// Whether the volumes stay although the tenant has closed the lease.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub outlast_close: bool,
}

/// Facts about a lease from the chain.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaseFacts {
    /// The packed words of the lease's storage slots.
    #[serde(with = "crate::stored::lease_words")]
    pub words: LeaseWords,
    /// The spec of the order or of the last update.
    pub spec: LeaseSpec,
    /// keccak256(salt ‖ canonical manifest) as it is on chain.
    pub manifest_hash: B256,
}

impl LeaseFacts {
    /// The provider or light node that serves the lease.
    #[must_use]
    pub fn host(&self) -> HostId {
        HostId::of(&self.words)
    }

    /// The escrow account that pays for the lease.
    #[must_use]
    pub fn wallet(&self) -> WalletId {
        WalletId(self.words.wallet)
    }

    /// When billing started; [`Timestamp::EPOCH`] while the lease is pending.
    #[must_use]
    pub fn start(&self) -> Timestamp {
        if self.words.settled_to == 0 { Timestamp::EPOCH } else { self.words.start() }
    }
}

/// Why a workload does not run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkloadFailure {
    /// Since when the workload fails, by this machine's clock.
    pub since: Timestamp,
    /// Kind of failure.
    pub kind: FailureKind,
    /// Message for the tenant and the owner.
    pub message: String,
    /// The image or service that the failure concerns, as named in the manifest; `None` for the whole lease.
    #[serde(default)]
    pub subject: Option<String>,
    /// What `kind` does not say. Earlier releases ignore this field, but would refuse a new kind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<FailureDetail>,
    /// How many starts in a row have failed in this way.
    #[serde(default)]
    pub attempts: u32,
}

impl WorkloadFailure {
    /// Whether an image that the tenant has to upload is missing or unusable.
    #[must_use]
    pub fn is_of_uploaded_image(&self) -> bool {
        self.kind == FailureKind::Image
            && self.subject.as_deref().and_then(BlobDigest::of_image_name).is_some()
    }
}

/// Failures that have rules of their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureDetail {
    /// The image's registry is busy or down.
    Registry,
    /// The tenant's container cannot be started, although the trial container can.
    CannotStart,
    /// The provider's folder or a volume is missing.
    DataMissing,
    /// A tenant can cause this error, and no trial container has failed.
    Unproven,
}

/// Kinds of failures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureKind {
    /// An image cannot be pulled.
    Image,
    /// Replicas crash repeatedly.
    Crashing,
    /// The manifest asks for something that is not allowed.
    Refused,
    /// The workload was started but does not become ready.
    #[serde(rename = "here")]
    NotServing,
    /// A failure of this host: engine, disk or ports.
    Machine,
}

/// The default of `terms_changed_in` for records that lack it. With this value the terms are read again after every
/// re-org.
fn unknown_block() -> u64 {
    u64::MAX
}

impl Lease {
    /// A lease of which only the id is known.
    #[must_use]
    pub fn new(id: LeaseId, created: u64) -> Self {
        Self {
            id,
            created,
            stale: true,
            changed_during_read: false,
            terms_stale: true,
            terms_changed_in: 0,
            sent_in: None,
            facts: None,
            devices: Vec::new(),
            last_running: 0,
            failure: None,
            removed: false,
            crash_notice_at: Timestamp::EPOCH,
            kept: None,
            discards_volumes: false,
            awaits_restore: false,
            network: None,
            working_manifest: None,
            last_upload_at: Timestamp::EPOCH,
            downtime: Downtime::default(),
            missed_confirmation: None,
            records_since: Timestamp::EPOCH,
            restore: None,
            served_at: Timestamp::EPOCH,
            abuse: AbuseRecord::default(),
            traffic: None,
        }
    }

    /// Notes a change that this host sent and that is in `block`.
    pub fn note_sent(&mut self, block: u64) {
        self.sent_in = Some(block);
        self.mark_stale();
    }

    /// Marks the lease's facts as outdated, so that they are read from the chain again before the host relies on them.
    pub fn mark_stale(&mut self) {
        self.stale = true;
        self.changed_during_read = false;
    }

    /// Whether the lease's facts are as recent as reading can make them. A lease that changed again during its last
    /// read counts as recent. Otherwise anybody could keep it from being renewed or paused, by settling it every
    /// second.
    #[must_use]
    pub fn has_recent_facts(&self) -> bool {
        !self.stale || self.changed_during_read
    }

    /// When the lease's workload was last seen running, by this machine's clock; `None` if it never was.
    #[must_use]
    pub fn last_running(&self) -> Option<Timestamp> {
        (self.last_running != 0).then_some(Timestamp::from_secs(self.last_running))
    }

    /// Notes that the lease's workload runs at this time.
    pub fn note_running(&mut self, now: Timestamp) {
        self.last_running = now.as_secs();
    }

    /// The lease's state as last read.
    #[must_use]
    pub fn state(&self) -> LeaseState {
        self.facts.as_ref().and_then(|facts| facts.words.lease_state()).unwrap_or(LeaseState::None)
    }

    /// Whether the lease may be settled: not before its downtime was counted and given back.
    #[must_use]
    pub fn may_be_settled(&self, host_now: Timestamp) -> bool {
        match self.state() {
            LeaseState::Active => self.downtime.allows_settlement(host_now),
            // The holdback does not protect the last seconds before a long pause.
            LeaseState::Paused => !self.downtime.has_debt(),
            LeaseState::Closed => {
                let is_counted = self.removed || self.downtime.allows_settlement(host_now);
                is_counted && !self.downtime.has_debt()
            }
            LeaseState::None | LeaseState::Pending => true,
        }
    }

    /// Whether the lease holds capacity, which it does until everything on this host was removed.
    #[must_use]
    pub fn holds_capacity(&self) -> bool {
        !self.removed
    }

    /// Whether nothing is left to do: closed, removed, and completely settled.
    #[must_use]
    pub fn is_done(&self) -> bool {
        let settled = self.facts.as_ref().is_some_and(|facts| facts.words.payable_seconds() == 0);
        self.removed && !self.stale && self.state() == LeaseState::Closed && settled
    }
}
