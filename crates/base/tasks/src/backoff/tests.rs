use std::future::ready;

use super::*;

const SECOND: Duration = Duration::from_secs(1);

fn delays_in_seconds(backoff: Backoff) -> Vec<u64> {
    let mut retries = backoff.start();
    std::iter::from_fn(|| retries.next_delay()).map(|delay| delay.as_secs()).collect()
}

#[test]
fn there_is_one_delay_between_two_attempts() {
    let cases: [(Backoff, &[u64]); 4] = [
        (Backoff::constant(SECOND).attempts(1), &[]),
        (Backoff::constant(3 * SECOND).attempts(3), &[3, 3]),
        (Backoff::doubling(SECOND, 5 * SECOND).attempts(6), &[1, 2, 4, 5, 5]),
        (Backoff::doubling(SECOND, Duration::MAX).attempts(5), &[1, 2, 4, 8]),
    ];
    for (backoff, expected) in cases {
        assert_eq!(delays_in_seconds(backoff), expected, "{backoff:?}");
    }
}

#[test]
fn jitter_at_most_doubles_a_delay() {
    let delays = delays_in_seconds(Backoff::constant(10 * SECOND).attempts(50).with_jitter());
    assert!(delays.iter().all(|delay| (10..=20).contains(delay)), "{delays:?}");
}

#[tokio::test]
async fn only_transient_errors_are_tried_again() {
    let backoff = Backoff::constant(Duration::ZERO).attempts(3);
    for (is_transient, expected_attempts) in [(true, 3), (false, 1)] {
        let mut attempts = 0;
        let fail = || {
            attempts += 1;
            ready(Err::<(), u32>(attempts))
        };
        assert_eq!(backoff.retry(fail, |_| is_transient).await, Err(expected_attempts));
    }
}

#[tokio::test]
async fn the_shutdown_ends_a_wait() {
    let shutdown = CancellationToken::new();
    let mut retries = Backoff::constant(Duration::from_hours(24)).start().until(&shutdown);
    let (tries_again, ()) = tokio::join!(retries.wait(), async { shutdown.cancel() });
    assert!(!tries_again);
}
