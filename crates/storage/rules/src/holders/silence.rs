//! Notes which holders answer. Being unreachable is not being dishonest, so it costs no penalty points.
//!
//! The indexer cannot tell a holder's outage from a fault of its own link, except by the other holders. So a holder's
//! time of absence runs only in rounds in which another one answers.

use std::collections::BTreeMap;
use std::time::Duration;

use iono_primitives::ProviderId;
use iono_time::Timestamp;

use super::audit::Visit;
use super::audit_result::AuditResult;
use super::member::{Member, MemberMap};

/// If more time lies between two missed answers, the indexer was stopped or cut off, and knows nothing about it.
const MAX_WATCHED_GAP: Duration = Duration::from_hours(2);

/// The time of a round, and the indexer's grace period.
#[derive(Debug, Clone, Copy)]
pub struct Clock {
    /// The time by the indexer's clock.
    pub unix_now: Timestamp,
    /// The time of absence after which a holder's copies no longer count.
    pub silence_timeout: Duration,
}

/// Notes a round's heartbeats. `free_bytes` has the room of each holder that has answered. In an audit round, each member
/// owes an audit from then on, whether it has answered or not.
pub fn note_heartbeats(
    members: &mut MemberMap,
    free_bytes: &BTreeMap<ProviderId, u64>,
    is_audit_round: bool,
    clock: Clock,
) {
    let does_link_work = !free_bytes.is_empty();
    for (provider, member) in members {
        match free_bytes.get(provider) {
            Some(bytes) => member.note_heartbeat(*bytes),
            None => note_no_answer(member, does_link_work, clock),
        }
        if is_audit_round {
            member.owe_audit();
        }
    }
}

/// Counts a round's unanswered audits like missed heartbeats. It follows [`Member::note_audit_result`] of all `visits`.
pub fn note_unanswered_audits(members: &mut MemberMap, visits: &[Visit], clock: Clock) {
    // A bad link can carry heartbeats and lose the larger answers to audits.
    let mut visited = visits.iter().filter_map(|visit| members.get(&visit.provider));
    let does_link_work = visited.any(|member| member.notes.open_audit.is_none());
    for visit in visits {
        if visit.verdict == Some(AuditResult::Unanswered)
            && let Some(member) = members.get_mut(&visit.provider)
        {
            note_no_answer(member, does_link_work, clock);
        }
    }
}

fn note_no_answer(member: &mut Member, does_link_work: bool, clock: Clock) {
    member.unreachable_since.get_or_insert(clock.unix_now);
    // Giving up a newcomer loses nothing, and a new vault has nobody else who could answer.
    if !does_link_work && !member.is_newcomer() {
        return;
    }
    let missed_before_at = member.notes.missed_at.replace(clock.unix_now).unwrap_or(clock.unix_now);
    let gap = clock.unix_now.saturating_duration_since(missed_before_at);
    if gap <= MAX_WATCHED_GAP.max(clock.silence_timeout) {
        member.notes.absent_for += gap;
    }
    if member.notes.absent_for >= clock.silence_timeout {
        member.is_silent = true;
        member.notes.last_silent_at = Some(clock.unix_now);
    }
}

#[cfg(test)]
mod tests;
