//! Measures how fast data goes to a provider and comes back. The operators at a provider take turns, since they would
//! share its line otherwise.

use std::ops::Range;
use std::time::Duration;

use alloy::primitives::{B256, keccak256};
use iono_lease_api::{Client, Direction, MAX_SEAT_TRANSFER, SpeedTest};
use iono_slots::sleep_until;

use crate::provider_check::ProviderCheck;

/// Longest window of one operator at a provider in seconds. Each direction takes two fifths of it.
const WINDOW: u64 = 20;
/// Bytes in each direction that all operators together transfer with a provider in a slot.
const PROVIDER_BYTES: u64 = 5 * MAX_SEAT_TRANSFER;

/// Waits for this operator's window, and measures one direction after the other.
pub(crate) async fn measure(check: &ProviderCheck, client: &Client) {
    let ProviderCheck { node, slot, operator, provider, target, .. } = check;
    let (members, times) = (target.members(), slot.times);
    let place = members.iter().take_while(|member| *member != operator).count() as u64;
    // Providers have different first windows, so that an operator's tests seldom meet on its own line.
    let drawn = keccak256([slot.plan.seed.as_slice(), &provider.0.to_be_bytes()].concat());
    let first = u64::from(u16::from_be_bytes([drawn[0], drawn[1]]));
    // After the questions, and before the ballots.
    let between = times.answers_at + times.turn..times.end.saturating_sub(times.turn);
    let window = window(between, members.len() as u64, first + place);
    sleep_until(window.start).await;

    let _permit = node.limits.transfers.acquire().await;
    let share = node.limits.transfer_bytes / 2 / slot.duties(*operator).challenged.max(1) as u64;
    let bytes = share.min(PROVIDER_BYTES / members.len() as u64);
    let time = Duration::from_secs(window.end - window.start) * 2 / 5;
    for direction in [Direction::Upload, Direction::Download] {
        let test = SpeedTest { slot: slot.plan.slot, operator: *operator, direction, time, bytes };
        match client.measure(test, B256::from(rand::random::<[u8; 32]>())).await {
            Ok(speed) => {
                metrics::counter!("iono_slark_transfer_bytes_total").increment(speed.bytes);
                tracing::debug!(%provider, ?direction, speed.megabits, speed.bytes, "measured the network");
                check
                    .note(|seen| match direction {
                        Direction::Upload => seen.upload = speed.megabits,
                        Direction::Download => seen.download = speed.megabits,
                    })
                    .await;
            }
            Err(error) => tracing::debug!(%provider, ?direction, %error, "the network was not measured"),
        }
    }
}

/// Divides a time into windows for at least `operators`, and returns one of them by its number.
fn window(between: Range<u64>, operators: u64, number: u64) -> Range<u64> {
    let seconds = between.end.saturating_sub(between.start);
    let length = (seconds / operators).clamp(1, WINDOW);
    let start = between.start + number % (seconds / length).max(1) * length;
    start..start + length
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_operators_at_a_provider_have_separate_windows() {
        for (between, operators, length) in [(900..3_300, 61, 20), (25..55, 5, 6), (25..55, 21, 1)] {
            let mut windows: Vec<_> =
                (0..operators).map(|place| window(between.clone(), operators, 238 + place)).collect();
            windows.sort_by_key(|window| window.start);
            assert!(windows.iter().all(|window| window.end - window.start == length));
            assert!(windows.is_sorted_by(|window, next| window.end <= next.start), "{windows:?}");
            assert!(windows[0].start >= between.start && windows[windows.len() - 1].end <= between.end);
        }
        assert_eq!(window(10..10, 5, 3), 10..11);
    }
}
