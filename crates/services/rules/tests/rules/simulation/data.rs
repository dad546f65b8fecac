//! The data of a service with volumes. It follows the replicas by the rules of volume handover, and does not hold
//! them up.

use iono_primitives::LeaseId;
use iono_service_rules::Health;
use iono_service_rules::health::Losses;
use iono_service_rules::volume_handover::{Activity, LastSnapshot, Member, Roles, Step};
use iono_time::Timestamp;

use super::chain::Rental;
use super::world::World;

/// The record in a service's vault, which outlasts its controllers.
#[derive(Default)]
pub(super) struct Data {
    roles: Roles,
    pub(super) losses: Losses,
    /// The replica whose volumes truly lack writes.
    incomplete_copy: Option<LeaseId>,
}

impl Data {
    /// Takes the next step at this time of the controller's clock. Returns whether writes are lost by it.
    pub(super) fn step(&mut self, world: &World, clock: Timestamp) -> bool {
        let members: Vec<Member> =
            world.chain.rentals.iter().filter_map(|rental| self.member(rental, world)).collect();
        match self.roles.next_step(&members, self.roles.primary, false) {
            Some(Step::HandOver(last, successor)) => {
                // The number stands in for the chance that an ended lease can still be read.
                let is_lossy = matches!(last, LastSnapshot::Impossible(_))
                    || matches!(last, LastSnapshot::Tried(primary) if primary.0 % 2 == 0);
                self.incomplete_copy = is_lossy.then_some(successor);
                self.losses = self.losses.after_handover(is_lossy.then(|| "Writes were lost.".to_owned()));
                self.roles = Roles { successor: Some(successor), is_lossy, ..self.roles };
                false
            }
            Some(Step::Record(roles)) => {
                self.losses = self.losses.after_change(self.roles, roles, clock);
                self.roles = roles;
                self.incomplete_copy.take().is_some_and(|copy| roles.primary == Some(copy))
            }
            Some(Step::Snapshot(_)) | None => false,
        }
    }

    fn member(&self, rental: &Rental, world: &World) -> Option<Member> {
        let id = rental.id;
        let health = world.health(rental).filter(|_| Some(id) >= self.roles.primary)?;
        let has_data = [self.roles.primary, self.roles.successor].contains(&Some(id));
        let activity = match health {
            Health::Unreachable => Activity::Unreachable,
            _ if !has_data => Activity::AwaitingRestore,
            Health::Serving => Activity::Serving,
            Health::NotServing(_) => Activity::NotServing,
        };
        let is_abandoned = activity == Activity::Unreachable;
        Some(Member { id, activity, is_given_up: false, is_abandoned, has_run: has_data })
    }
}
