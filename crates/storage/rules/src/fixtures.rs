//! Times and ids for the tests of all rules.

use std::time::Duration;

use iono_primitives::ProviderId;
use iono_time::days;

pub(crate) const SECOND: Duration = Duration::from_secs(1);
pub(crate) const MINUTE: Duration = Duration::from_mins(1);
pub(crate) const HOUR: Duration = Duration::from_hours(1);
pub(crate) const DAY: Duration = days(1);
pub(crate) const WEEK: Duration = days(7);

pub(crate) fn providers<const N: usize>(numbers: [u32; N]) -> Vec<ProviderId> {
    numbers.map(ProviderId).to_vec()
}
