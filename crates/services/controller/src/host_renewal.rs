//! Keeps the lease of a hosted controller, its host, renewing for as long as the controller runs, and not much longer.
//!
//! The host's provider renews that lease itself, one period at a time, and is paid from the service's spending key.
//! Without a bound, the provider of a lost host could go on doing that for ever. So the renewal has a last time and a
//! budget, which the controller moves on while it runs.

use std::time::Duration;

use iono_bindings::LeaseWords;
use iono_client::leases::existing_lease;
use iono_client::spending_keys::RenewalTerms;
use iono_client::{Client, Result};
use iono_primitives::LeaseId;
use iono_time::{Timestamp, days};

/// For how long a host renews beyond its next two periods, unless its renewal is prolonged.
pub const HOST_RENEWAL_TIME: Duration = days(30);
/// The end of a host's renewal is moved by at least this much, since each move costs gas.
const MIN_STEP: Duration = days(7);
/// A last time that is further ahead than this stands for a renewal without an end. Such a renewal gets a real end.
const ENDLESS: Duration = days(100 * 365);

/// Lets a host's lease renew for `span` from now. It sends nothing if its renewal reaches about as far already.
pub async fn renew_host_for(
    client: &Client,
    lease: LeaseId,
    period_seconds: u32,
    span: Duration,
) -> Result<()> {
    let host = client.lease(lease.0);
    let present = host.renewal().await?.map(|status| status.terms());
    let words = existing_lease(client.chain(), lease.0).await?;
    let (_, now) = client.chain().head().await?;
    let period = Duration::from_secs(period_seconds.into());
    let until = Timestamp::from_secs(now) + span + 2 * period;
    if present.is_none_or(|present| needs_new_terms(&present, &words, until)) {
        host.set_renewal(Some(RenewalTerms::at_present_rate(&words, period_seconds, until.as_secs())))
            .await?;
    }
    Ok(())
}

fn needs_new_terms(present: &RenewalTerms, lease: &LeaseWords, wanted_until: Timestamp) -> bool {
    let until = Timestamp::from_secs(present.until);
    let ends_soon = until + MIN_STEP < wanted_until;
    let is_endless = until > wanted_until + ENDLESS;
    // An update can have raised the rate.
    let paid_until = until.min(wanted_until).as_secs();
    let lacks_budget =
        present.budget < RenewalTerms::at_present_rate(lease, present.period_seconds, paid_until).budget;
    ends_soon || is_endless || lacks_budget
}

#[cfg(test)]
mod tests {
    use iono_time::DAY;

    use super::*;

    #[test]
    fn a_hosts_renewal_is_set_anew_weekly_and_when_it_is_endless_or_its_rate_has_risen() {
        let lease =
            LeaseWords { rate: 1_000_000_000_000, decimals: 6, end: 3 * DAY, ..LeaseWords::default() };
        let dearer = LeaseWords { rate: 2 * lease.rate, ..lease };
        for (until, lease_now, expected) in [
            (36 * DAY, lease, false),
            (29 * DAY, lease, false),
            (29 * DAY - 1, lease, true),
            (365 * DAY, lease, false),
            ((1 << 40) - 1, lease, true),
            (36 * DAY, dearer, true),
        ] {
            let present = RenewalTerms::at_present_rate(&lease, 3 * DAY as u32, until);
            assert_eq!(
                needs_new_terms(&present, &lease_now, Timestamp::from_secs(36 * DAY)),
                expected,
                "until {until}"
            );
        }
    }
}
