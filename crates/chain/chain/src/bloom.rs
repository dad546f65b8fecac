//! What a header's bloom filter says about the logs of a block. Nodes announce a block before they have indexed its logs:
//! the filter then contains a contract, but the endpoint returns no logs of it.
//!
//! A filter can also match a contract that has no log in the block, and the fuller it is, the more often. So how long
//! missing logs are waited for depends on the number of false matches that are to be expected.

use std::time::Duration;

use alloy::primitives::{Address, Bloom, BloomInput};
use iono_database::StoredLog;

/// Waits before logs are requested again.
const RETRY_DELAYS: [Duration; 4] = [
    Duration::from_millis(250),
    Duration::from_millis(250),
    Duration::from_millis(500),
    Duration::from_secs(1),
];
/// With fewer expected false matches per block, a match is believed, and missing logs get all retries.
const RELIABLE: f64 = 0.02;
/// With this many expected false matches per block, a filter is too full to say anything. Between the two limits, a
/// block without any logs gets one retry.
const FULL: f64 = 0.5;

/// False when the block has no logs of these contracts.
pub(crate) fn may_have_logs(bloom: &Bloom, contracts: &[Address]) -> bool {
    contracts.iter().any(|contract| contains(bloom, contract))
}

/// The waits before further requests for a block that has returned `logs`; none when they seem complete.
/// `had_late_logs` says whether logs were missed lately.
pub(crate) fn retry_delays(
    bloom: &Bloom,
    contracts: &[Address],
    logs: &[StoredLog],
    had_late_logs: bool,
) -> &'static [Duration] {
    let is_missing =
        |contract: &Address| contains(bloom, contract) && logs.iter().all(|log| log.log.address != *contract);
    let false_matches = false_positive_rate(bloom) * contracts.len() as f64;
    if !contracts.iter().any(is_missing) {
        &[]
    } else if false_matches < RELIABLE {
        &RETRY_DELAYS
    } else if logs.is_empty() && (false_matches < FULL || had_late_logs) {
        &RETRY_DELAYS[..1]
    } else {
        &[]
    }
}

fn contains(bloom: &Bloom, contract: &Address) -> bool {
    bloom.contains_input(BloomInput::Raw(contract.as_slice()))
}

/// Probability that a bloom filter matches a value that it does not contain: three of its bits are compared.
fn false_positive_rate(bloom: &Bloom) -> f64 {
    let set_bits: u32 = bloom.iter().map(|byte| byte.count_ones()).sum();
    (f64::from(set_bits) / (8.0 * Bloom::len_bytes() as f64)).powi(3)
}
