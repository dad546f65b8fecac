//! Compares two implementations on a machine of unknown speed: their runs alternate, and the medians are compared.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike as _;
use nix::time::clock_getcpuclockid;
use nix::unistd::Pid;
use serde::{Deserialize, Serialize};

/// The least probability with which an [`Interval`] has the true median.
const CONFIDENCE: f64 = 0.95;

/// A confidence interval of a median.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct Interval {
    pub(crate) low: f64,
    pub(crate) high: f64,
}

/// The median; the mean of the middle two values when their number is even.
///
/// # Panics
/// Without any value.
pub(crate) fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let middle = sorted.len() / 2;
    if sorted.len() % 2 == 1 { sorted[middle] } else { (sorted[middle - 1] + sorted[middle]) / 2.0 }
}

/// The interval of the sign test, which assumes nothing about the distribution of the values. Fewer than six have none.
pub(crate) fn median_interval(values: &[f64]) -> Option<Interval> {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    let left_out = values_outside_interval(sorted.len())?;
    Some(Interval { low: sorted[left_out], high: sorted[sorted.len() - 1 - left_out] })
}

/// How many of `count` values may lie beyond each end of the interval. A value is below the true median as often as a
/// coin shows heads, so the number of such values has a binomial distribution.
fn values_outside_interval(count: usize) -> Option<usize> {
    let allowed_risk = (1.0 - CONFIDENCE) / 2.0;
    let mut chance_of_exactly = 0.5_f64.powf(count as f64);
    let mut chance_of_at_most = 0.0;
    for below in 0..count {
        chance_of_at_most += chance_of_exactly;
        if chance_of_at_most > allowed_risk {
            return below.checked_sub(1);
        }
        chance_of_exactly *= (count - below) as f64 / (below + 1) as f64;
    }
    None
}

/// The order in which several sides take their turns in a round. Each order is followed by its reverse, so that neither
/// a machine that slows down nor the side before favours any of them.
pub(crate) fn turns(round: usize, sides: usize) -> Vec<usize> {
    let mut order: Vec<usize> = (0..sides).collect();
    order.rotate_left(round / 2 % sides);
    if round % 2 == 1 {
        order.reverse();
    }
    order
}

/// Seconds of each run of `a` and of `b`. The runs alternate, and so does the one that starts.
pub(crate) async fn run_alternating<T>(
    runs: usize,
    mut a: impl AsyncFnMut() -> Result<T>,
    mut b: impl AsyncFnMut() -> Result<T>,
) -> Result<(Vec<T>, Vec<T>)> {
    let (mut of_a, mut of_b) = (Vec::new(), Vec::new());
    for run in 0..runs {
        if run % 2 == 0 {
            of_a.push(a().await?);
            of_b.push(b().await?);
        } else {
            of_b.push(b().await?);
            of_a.push(a().await?);
        }
    }
    Ok((of_a, of_b))
}

/// Seconds since `start`.
pub(crate) fn seconds(start: Instant) -> f64 {
    start.elapsed().as_secs_f64()
}

/// CPU time of this thread, on which other load has no influence.
pub(crate) fn thread_cpu_time() -> Result<Duration> {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat")?;
    let first = text.split_whitespace().next().context("an empty schedstat")?;
    Ok(Duration::from_nanos(first.parse()?))
}

/// CPU time of all threads of a process, also of those that have ended.
pub(crate) fn process_cpu_time(process: u32) -> Result<Duration> {
    let clock = clock_getcpuclockid(Pid::from_raw(process.try_into()?))?;
    Ok(clock.now()?.into())
}

/// CPU time of all programs that this one has started, and whose end it has waited for.
pub(crate) fn ended_children_cpu_time() -> Result<Duration> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    let micros = (usage.user_time() + usage.system_time()).num_microseconds();
    Ok(Duration::from_micros(micros.try_into()?))
}

/// Highest resident memory of a process so far; 0 if it has ended.
pub(crate) fn peak_kib(process: u32) -> f64 {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.and_then(|line| line.split_whitespace().next()?.parse().ok()).unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn medians_ignore_the_order_and_outliers() {
        assert_eq!(median(&[3.0, 1_000.0, 1.0]), 3.0);
        assert_eq!(median(&[4.0, 1.0, 2.0, 3.0]), 2.5);
    }

    #[test]
    fn intervals_have_the_ranks_of_the_sign_test() {
        let cases =
            [(5, None), (6, Some((1, 6))), (10, Some((2, 9))), (20, Some((6, 15))), (100, Some((40, 61)))];
        for (count, ranks) in cases {
            let values: Vec<f64> = (1..=count).rev().map(f64::from).collect();
            let expected = ranks.map(|(low, high)| Interval { low: f64::from(low), high: f64::from(high) });
            assert_eq!(median_interval(&values), expected, "{count} values");
        }
    }

    #[test]
    fn each_side_has_each_turn_equally_often() {
        let orders: Vec<_> = (0..6).map(|round| turns(round, 3)).collect();
        assert_eq!(orders, [[0, 1, 2], [2, 1, 0], [1, 2, 0], [0, 2, 1], [2, 0, 1], [1, 0, 2]]);
    }

    #[tokio::test]
    async fn the_first_side_alternates() {
        let order = std::cell::RefCell::new(String::new());
        let record = |who: char, took: f64| {
            order.borrow_mut().push(who);
            Ok(took)
        };
        let (a, b) = run_alternating(3, async || record('a', 1.0), async || record('b', 2.0)).await.unwrap();
        assert_eq!((order.borrow().as_str(), a.len(), b.len()), ("abbaab", 3, 3));
        assert_eq!((median(&a), median(&b)), (1.0, 2.0));
    }
}
