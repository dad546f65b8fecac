//! What a tenant does with a service: start or update it, change it, read its status, move it, and end it.
//!
//! Each function here puts the steps of `iono-controller` and `iono-hosted` in their order, for a controller on this
//! machine or in a lease. `iono service` and the requests of `iono serve` both call them, and each is a [`Tenant`].

mod down;
mod find;
mod relocate;
mod tenant;
mod up;
mod vault;

pub use self::down::{Ending, down};
pub use self::find::{Changed, Named, acknowledge_loss, change, description, status};
pub use self::relocate::{MoveOptions, Moved, move_to_successor};
pub use self::tenant::Tenant;
pub use self::up::{Commitment, Installed, Started, UpOptions, up};
