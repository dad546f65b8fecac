//! The writes that a service with volumes has lost. They are kept beside its snapshots, so that neither an update nor a
//! new controller erases them.
//!
//! Writes are lost when the replica with the data, the primary, is gone, and its successor starts from an older
//! snapshot. The loss is only pending until the successor takes over, since the primary may still return. After that it
//! is a finding, which only the owner's acknowledgement ends.

use std::time::Duration;

use iono_health::{Finding, Kind, Severity};
use iono_time::Timestamp;
use serde::{Deserialize, Serialize};

use super::{DATA_LOST, about};
use crate::volume_handover::Roles;

/// Largest number of losses that are kept. Older ones are dropped. The finding stays, since the newer ones are not
/// acknowledged either.
const MAX_KEPT: usize = 3;

/// The losses of a service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Losses {
    /// What is lost if the successor takes over.
    #[serde(rename = "loss")]
    pending: Option<String>,
    /// The losses that have happened, oldest first.
    #[serde(default, rename = "losses", skip_serializing_if = "Vec::is_empty")]
    past: Vec<Loss>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Loss {
    /// When the loss happened. A later loss has a later time even if the clock was set back.
    at: Timestamp,
    text: String,
}

impl Losses {
    /// The losses after a successor has got its data. `loss` says in sentences which writes it lacks.
    #[must_use]
    pub fn after_handover(&self, loss: Option<String>) -> Self {
        Self { pending: loss, past: self.past.clone() }
    }

    /// The losses after a change of roles at `now`. Nothing is lost unless the successor takes over.
    #[must_use]
    pub fn after_change(&self, before: Roles, after: Roles, now: Timestamp) -> Self {
        let has_taken_over = before.successor.is_some() && after.primary == before.successor;
        let still_waits = after.successor.is_some() && after.successor == before.successor;
        let pending = self.pending.clone().filter(|_| has_taken_over || still_waits);
        self.after_handover(pending).settled(after, now)
    }

    /// Makes a pending loss final once no successor waits. It is also called on a record that was just read, since one
    /// that release 0.4.0 has written can have a pending loss without a successor.
    #[must_use]
    pub fn settled(mut self, roles: Roles, now: Timestamp) -> Self {
        if let Some(text) = self.pending.take_if(|_| roles.successor.is_none()) {
            // The owner acknowledges all losses up to a time. A new loss with the same or an earlier time would be
            // hidden.
            let earliest = self.past.last().map_or(Timestamp::EPOCH, |last| last.at + Duration::from_secs(1));
            self.past.push(Loss { at: now.max(earliest), text });
            self.past.drain(..self.past.len().saturating_sub(MAX_KEPT));
        }
        self
    }

    /// The finding about the losses after `acknowledged`. Its start is the time of the latest loss, so that
    /// acknowledging that time covers them all.
    #[must_use]
    pub fn finding(&self, service: &str, acknowledged: Option<Timestamp>) -> Option<Finding> {
        let newest_first: Vec<&Loss> =
            self.past.iter().rev().filter(|loss| Some(loss.at) > acknowledged).collect();
        let latest_at = newest_first.first()?.at.as_secs();
        let texts: Vec<&str> = newest_first.iter().map(|loss| loss.text.as_str()).collect();
        let remedy = format!("Check the data, and then end this warning with `iono service ack {service}`");
        let finding = about(service).finding(Kind::Service, DATA_LOST, texts.join(" "), remedy);
        // Each further loss is reported again.
        Some(finding.with_severity(Severity::Critical).with_start(latest_at).worse_by(latest_at))
    }
}
