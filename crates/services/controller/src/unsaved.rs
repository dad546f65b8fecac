//! The findings of a service with volumes whose controller has stopped.
//!
//! Only a controller takes snapshots. Without one, the latest writes exist only in the primary, the lease that has the
//! service's data, and are lost when its provider deletes the volumes.

use iono_health::{Finding, Kind, Severity};
use iono_service_rules::health;
use iono_time::DAY;

use crate::status::Status;

const REMEDY: &str = "`iono service up` and `iono service down` both save the latest writes";

/// The finding about writes that no snapshot has, for a service without a controller. `on_chain` has the leases that
/// are still paid, and `last` is the status that the controller has left.
pub(crate) fn finding(on_chain: &Status, last: Option<&Status>, now: u64) -> Finding {
    let name = &on_chain.name;
    let is_paid = |lease: u64| on_chain.replicas.iter().any(|replica| replica.lease == lease);
    match last.and_then(primary_and_its_end).filter(|(lease, _)| !is_paid(*lease)) {
        Some((lease, end)) => ended_primary(name, lease, end, now),
        None => health::warning(name, "unsaved", "Without a controller no snapshots are taken", REMEDY),
    }
}

fn primary_and_its_end(status: &Status) -> Option<(u64, u64)> {
    let primary = status.snapshots.as_ref()?.primary?;
    let replica = status.replicas.iter().find(|replica| replica.lease == primary)?;
    Some((primary, replica.ends_at?))
}

fn ended_primary(service: &str, lease: u64, end: u64, now: u64) -> Finding {
    let text = format!(
        "Lease {lease} has the writes since the latest snapshot, and has ended. A provider usually deletes volumes a day \
         after that"
    );
    let finding = health::about(service).finding(Kind::Service, "volumes_expire", text, REMEDY);
    finding.with_severity(Severity::Critical).with_deadline(end + DAY, now)
}
