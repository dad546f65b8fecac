//! Compares this machine's clock with the time of the chain's newest block.

use std::time::Duration;

use iono_time::Timestamp;

/// What is wrong if the two times are more than `allowed` apart, and what to do about it.
#[must_use]
pub fn clock_problem(machine_now: Timestamp, newest_block: Timestamp, allowed: Duration) -> Option<String> {
    let skew = machine_now.abs_diff(newest_block);
    if skew <= allowed {
        return None;
    }
    // A block from the future proves a wrong clock. An old block does not.
    let advice = if newest_block > machine_now {
        "set the clock (NTP)"
    } else {
        "the chain or its RPC endpoint may have stopped, so compare the newest block with a block explorer's; \
         otherwise set the clock (NTP)"
    };
    Some(format!("this machine and the chain are {} s apart; {advice}", skew.as_secs()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_times::at;

    const ALLOWED: Duration = Duration::from_secs(120);

    #[test]
    fn an_old_block_is_not_blamed_on_the_clock_alone() {
        assert_eq!(clock_problem(at(1_120), at(1_000), ALLOWED), None);
        assert!(
            clock_problem(at(1_121), at(1_000), ALLOWED)
                .unwrap()
                .contains("121 s apart; the chain or its RPC")
        );
        assert!(
            clock_problem(at(1_000), at(1_121), ALLOWED)
                .unwrap()
                .ends_with("121 s apart; set the clock (NTP)")
        );
    }
}
