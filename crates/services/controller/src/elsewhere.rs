//! Tells from the chain whether a controller on another machine still does its work.

use iono_client::Result;
use iono_client::leases::many_order_words;

use crate::folder::Folder;
use crate::service_key::ServiceKey;
use crate::status::Status;

/// A controller extends a replica before less than a quarter of the ordered time is left, also when money is short. So
/// a replica with less time left shows that no controller runs.
const MIN_PART_LEFT: u64 = 4;

/// The paid time of a replica.
#[derive(Debug, Clone, Copy)]
struct PaidTime {
    ordered_secs: u64,
    left_secs: u64,
}

impl ServiceKey {
    /// Whether a controller that this machine cannot ask seems to run. `status` is what the chain says, and `folder` is the
    /// service's folder here. A controller that was lost is noticed only when it should have extended a replica.
    pub async fn seems_controlled_elsewhere(&self, status: &Status, folder: &Folder) -> Result<bool> {
        if folder.has_had_controller() {
            return Ok(false);
        }
        let may_be_idle = folder.read_description()?.is_some_and(|description| description.replicas.min == 0);
        let ids = status.replicas.iter().map(|replica| replica.lease).collect();
        let orders = many_order_words(self.client.chain(), ids).await?;
        let paid_times = status.replicas.iter().zip(orders).map(|(replica, (_, order))| {
            let ordered_secs = u64::from(order.duration);
            // An order that has no running lease yet has all its time left.
            PaidTime { ordered_secs, left_secs: replica.seconds_left.unwrap_or(ordered_secs) }
        });
        Ok(is_kept_up(&paid_times.collect::<Vec<_>>(), may_be_idle))
    }
}

fn is_kept_up(replicas: &[PaidTime], may_be_idle: bool) -> bool {
    let is_paid_ahead = |replica: &PaidTime| replica.left_secs >= replica.ordered_secs / MIN_PART_LEFT;
    replicas.iter().all(is_paid_ahead) && (may_be_idle || !replicas.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_controller_is_missing_when_a_replica_is_not_extended_or_none_is_left() {
        let left = |left_secs| PaidTime { ordered_secs: 400, left_secs };
        assert!(is_kept_up(&[left(400), left(100)], false));
        assert!(!is_kept_up(&[left(400), left(99)], true));
        assert!(!is_kept_up(&[], false));
        assert!(is_kept_up(&[], true));
    }
}
