//! What probes and visitors' requests together say about one replica.
//!
//! A `Member` is the part of a replica that requests and probes share. A replica is condemned if it passes its probes,
//! but fails requests that other replicas serve.

use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

use tokio::time::Instant;

use crate::choice::Rank;
use crate::evidence::{Evidence, TrustStatus};
use crate::health::{Health, ProbeRecord};
use crate::member::Member;
use crate::replica::ReplicaId;

/// The state of one replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// The id by which the gateway knows the replica.
    pub id: ReplicaId,
    /// Whether the replica gets requests, and why not.
    pub health: Health,
    /// For how long its health has had this variant.
    pub health_age: Duration,
    /// The requests, streams and WebSockets that the replica has now.
    pub in_flight: usize,
    /// Whether the replica gets no new requests. It has drained when none is in flight.
    pub is_draining: bool,
}

/// A replica with all that decides whether it gets requests.
pub(crate) struct MemberStatus {
    pub(crate) member: Arc<Member>,
    pub(crate) is_draining: bool,
    pub(crate) probes: ProbeRecord,
    pub(crate) evidence: Evidence,
    /// The name of the health at the last review, and since when it holds.
    health_name: &'static str,
    health_since: Instant,
}

impl MemberStatus {
    pub(crate) fn new(member: Arc<Member>, is_draining: bool) -> Self {
        let probes = ProbeRecord::new();
        let health_name = probes.health().name();
        let evidence = Evidence::default();
        Self { member, is_draining, probes, evidence, health_name, health_since: Instant::now() }
    }

    fn health(&self) -> Health {
        match self.evidence.condemned_for() {
            Some(reason) => Health::FailsRequests { reason: reason.to_owned() },
            None => self.probes.health().clone(),
        }
    }

    /// Draws the consequences of new results. Returns whether the health has changed.
    pub(crate) fn review(&mut self) -> bool {
        let passes_probes = *self.probes.health() == Health::Healthy;
        self.member.set_passes_probes(passes_probes);
        if !passes_probes {
            // Otherwise a replica that was only away would still be condemned when it is back.
            self.evidence.acquit();
        }
        let is_condemned = self.evidence.condemned_for().is_some();
        self.member.set_has_failed(is_condemned || self.probes.is_lost());
        let health = self.health();
        if health.name() == self.health_name {
            return false;
        }
        tracing::debug!(replica = %self.member.id(), ?health, "a replica's health has changed");
        self.health_name = health.name();
        self.health_since = Instant::now();
        true
    }

    /// How far the replica is trusted; `None` if it gets no request at all.
    pub(crate) fn rank(&self, now: Instant) -> Option<Rank> {
        if self.is_draining {
            return None;
        }
        match (self.probes.health(), self.evidence.verdict(now)) {
            (Health::Starting { .. }, _) => None,
            (Health::Healthy, TrustStatus::Trusted) => Some(Rank::Trusted),
            (Health::Healthy, TrustStatus::Suspected) => Some(Rank::Suspected),
            (Health::Healthy, TrustStatus::DueForTrial) => Some(Rank::DueForTrial),
            (Health::Busy, _) => Some(Rank::Busy),
            _ => Some(Rank::Unhealthy),
        }
    }

    pub(crate) fn status(&self) -> ReplicaStatus {
        ReplicaStatus {
            id: self.member.id(),
            health: self.health(),
            health_age: self.health_since.elapsed(),
            in_flight: self.member.in_flight.load(SeqCst),
            is_draining: self.is_draining,
        }
    }
}
