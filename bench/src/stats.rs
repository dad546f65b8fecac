//! Compares two implementations on a machine of unknown speed: their runs alternate, and the medians are compared.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};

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

/// CPU time of all threads of a process that still run.
pub(crate) fn process_cpu_time(process: u32) -> Result<Duration> {
    let mut total = Duration::ZERO;
    for thread in std::fs::read_dir(format!("/proc/{process}/task"))? {
        let text = std::fs::read_to_string(thread?.path().join("schedstat"))?;
        let first = text.split_whitespace().next().context("an empty schedstat")?;
        total += Duration::from_nanos(first.parse()?);
    }
    Ok(total)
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
