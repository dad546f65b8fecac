use tokio::time::timeout;

use super::*;

/// A pause that no test waits for.
const ENDLESS: Duration = Duration::from_hours(24);
const MOMENT: Duration = Duration::from_millis(10);

#[tokio::test]
async fn only_the_first_round_begins_without_a_pause() {
    let mut rounds = Periodic::starting_now(ENDLESS);
    assert!(rounds.next().await);
    assert!(timeout(MOMENT, rounds.next()).await.is_err());
}

#[tokio::test]
async fn the_first_round_can_wait_too() {
    let mut rounds = Periodic::starting_after_pause(ENDLESS);
    assert!(timeout(MOMENT, rounds.next()).await.is_err());
    rounds.set_pause(MOMENT);
    assert!(rounds.next().await);
}

#[tokio::test]
async fn the_shutdown_ends_a_pause() {
    let shutdown = CancellationToken::new();
    let mut rounds = Periodic::starting_after_pause(ENDLESS).until(&shutdown);
    let (has_round, ()) = tokio::join!(rounds.next(), async { shutdown.cancel() });
    assert!(!has_round);
}

#[tokio::test]
async fn no_round_begins_after_the_shutdown() {
    let shutdown = CancellationToken::new();
    shutdown.cancel();
    assert!(!Periodic::starting_now(ENDLESS).until(&shutdown).next().await);
}
