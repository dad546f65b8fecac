//! Decides how long a job outlives its client, and how long its outputs outlive its command.
//!
//! A provider keeps the volumes of an ended lease for a while at no charge. For any longer time the job *holds* its
//! lease: the container stays after the command's end, and is billed until the outputs are fetched.

use std::time::Duration;

use iono_client::{Error, ErrorKind, Result};
use iono_time::{DAY, HOUR, Timestamp};

use crate::settings::JobSettings;
use crate::spec::{JobSpec, KEPT_OUTPUT_SECONDS};

/// The market's limit for the time that a lease is paid ahead.
const MAX_PAID_SECONDS: u64 = 180 * DAY;
/// Providers keep volumes up to this size for all of [`KEPT_OUTPUT_SECONDS`], if their workload runs once.
const MAX_SMALL_VOLUME_BYTES: u64 = 16 << 30;
/// Providers keep larger volumes this many times as long as the lease ran.
const LARGE_VOLUME_FACTOR: u64 = 24;
/// Providers keep any volume for this many seconds, unless they offer less.
const MIN_KEPT_SECONDS: u64 = HOUR;

/// Refuses a job that cannot keep the promises of its settings.
pub(crate) fn check(spec: &JobSpec, settings: &JobSettings) -> Result<()> {
    let needs_client =
        spec.array.is_some() || spec.is_spread || spec.is_interactive || spec.timeout.is_some();
    if settings.unattended_seconds.is_some() && needs_client {
        let why =
            "--unattended excludes --array, --spread, --interactive and --timeout, which need a running iono";
        return Err(Error::new(ErrorKind::Usage, why).hint("--duration pays such a job further ahead"));
    }
    if settings.renews && (needs_client || settings.unattended_seconds.is_some()) {
        let why = "--renew excludes --array, --spread, --interactive and --timeout, which need a running iono, \
                   and --unattended, which pays ahead instead";
        return Err(Error::new(ErrorKind::Usage, why));
    }
    if settings.renews && spec.terms.budget.is_none() {
        let why = "--renew needs --budget, since a command that hangs would be paid for without end";
        return Err(Error::new(ErrorKind::Usage, why).hint("name the most that the whole job may cost"));
    }
    if settings.keep_seconds.is_some() && !spec.runs_once {
        let why =
            "--keep needs --detach, --unattended or --renew, on a market where billing ends with the command";
        return Err(Error::new(ErrorKind::Usage, why)
            .hint("any other job keeps its outputs while its lease is paid; see --duration"));
    }
    Ok(())
}

/// How long the lease is held, so that the outputs stay for `keep_seconds` even after a command that ends at once.
pub(crate) fn hold_seconds(keep_seconds: u32, volume_bytes: u64) -> u32 {
    let keep_seconds = u64::from(keep_seconds);
    let mut hold_seconds = keep_seconds.saturating_sub(KEPT_OUTPUT_SECONDS);
    // A large volume is kept for free only for a multiple of the time that its lease ran. Each held second thus keeps
    // the outputs for itself and for `LARGE_VOLUME_FACTOR` more.
    if volume_bytes > MAX_SMALL_VOLUME_BYTES && keep_seconds > MIN_KEPT_SECONDS {
        hold_seconds = hold_seconds.max(keep_seconds.div_ceil(LARGE_VOLUME_FACTOR + 1));
    }
    hold_seconds as u32
}

/// The least time for which outputs stay after their command's end, at a provider that offers `offered_seconds`.
pub(crate) fn kept_seconds(
    runs_once: bool,
    hold_seconds: u32,
    volume_bytes: u64,
    offered_seconds: u64,
) -> u64 {
    let hold_seconds = u64::from(hold_seconds);
    let earned_seconds = if runs_once && volume_bytes <= MAX_SMALL_VOLUME_BYTES {
        offered_seconds
    } else {
        (hold_seconds * LARGE_VOLUME_FACTOR).max(MIN_KEPT_SECONDS)
    };
    hold_seconds.saturating_add(earned_seconds.min(offered_seconds))
}

/// The time until which outputs can be fetched, for a command that has ended while its lease still runs. The lease is
/// held for `hold`, or until its paid time ends. The provider then keeps the volumes for the rest of `keep`.
pub(crate) fn fetch_by(
    ended_at: Timestamp,
    paid_until: Timestamp,
    hold: Duration,
    keep: Duration,
) -> Timestamp {
    let held_until = paid_until.min(ended_at + hold);
    let free_time = keep.saturating_sub(hold);
    held_until + free_time.max(Duration::from_secs(MIN_KEPT_SECONDS))
}

/// The time that an order pays ahead: the job's own `duration_seconds`, and the reserve on top.
pub(crate) fn ordered_seconds(duration_seconds: u32, reserve_seconds: u32) -> Result<u32> {
    let seconds = duration_seconds.saturating_add(reserve_seconds);
    if u64::from(seconds) > MAX_PAID_SECONDS {
        let why = format!("a lease can be paid at most {} days ahead", MAX_PAID_SECONDS / DAY);
        return Err(
            Error::new(ErrorKind::Usage, why).hint("--duration, --unattended and --keep add up; lower them")
        );
    }
    Ok(seconds)
}

#[cfg(test)]
mod tests {
    use iono_time::days;

    use super::*;
    use crate::spec::tests::spec;

    const SMALL: u64 = 16 << 30;
    const LARGE: u64 = 17 << 30;

    #[test]
    fn only_the_time_that_is_not_free_is_paid() {
        for (keep, volume_bytes, hold) in [
            (0, LARGE, 0),
            (HOUR, LARGE, 0),
            (DAY, SMALL, 0),
            (DAY, LARGE, 3_456),
            (3 * DAY, SMALL, 2 * DAY),
            (3 * DAY, LARGE, 2 * DAY),
        ] {
            assert_eq!(u64::from(hold_seconds(keep as u32, volume_bytes)), hold, "{keep} {volume_bytes}");
        }
    }

    #[test]
    fn outputs_stay_as_long_as_was_asked() {
        for volume_bytes in [SMALL, LARGE] {
            for keep in (0..3 * DAY).step_by(599) {
                let hold = hold_seconds(keep as u32, volume_bytes);
                assert!(kept_seconds(true, hold, volume_bytes, DAY) >= keep, "{keep} {volume_bytes}");
            }
        }
    }

    #[test]
    fn a_lease_is_held_only_while_it_is_paid() {
        let at = Timestamp::from_secs;
        let deadline = |paid_until| fetch_by(at(100), at(paid_until), days(2), days(3)).as_secs();
        assert_eq!([9 * DAY, DAY].map(deadline), [100 + 3 * DAY, 2 * DAY]);
    }

    #[test]
    fn a_followed_job_is_promised_an_hour_at_most() {
        assert_eq!([DAY, 60, 0].map(|offered| kept_seconds(false, 0, SMALL, offered)), [HOUR, 60, 0]);
    }

    #[test]
    fn promises_that_cannot_be_kept_are_refused() {
        let single = JobSpec { array: None, ..spec() };
        let unattended = JobSettings { unattended_seconds: Some(60), ..JobSettings::default() };
        let kept = JobSettings { keep_seconds: Some(60), ..JobSettings::default() };
        check(&single, &unattended).unwrap();
        assert!(check(&spec(), &unattended).unwrap_err().message.contains("--array"));
        assert!(check(&single, &kept).unwrap_err().message.contains("--detach"));
        let renewing = JobSettings { renews: true, ..JobSettings::default() };
        let with_budget = |budget: Option<&str>| {
            let mut spec = single.clone();
            spec.terms.budget = budget.map(str::to_owned);
            check(&spec, &renewing)
        };
        with_budget(Some("5")).unwrap();
        assert!(with_budget(None).unwrap_err().message.contains("needs --budget"));
        assert!(check(&spec(), &renewing).unwrap_err().message.contains("--array"));
        check(&JobSpec { runs_once: true, ..single }, &kept).unwrap();
        assert!(ordered_seconds(3_600, u32::MAX).unwrap_err().message.contains("180 days"));
    }
}
