//! Compares this machine's clock with the time of the chain's newest block.

use std::time::Duration;

/// What is wrong if the two unix times are more than `allowed` apart, and what to do about it.
#[must_use]
pub fn clock_problem(machine_now: u64, newest_block: u64, allowed: Duration) -> Option<String> {
    let seconds = machine_now.abs_diff(newest_block);
    if seconds <= allowed.as_secs() {
        return None;
    }
    // A block from the future proves a wrong clock. An old block does not.
    let advice = if newest_block > machine_now {
        "set the clock (NTP)"
    } else {
        "the chain or its RPC endpoint may have stopped, so compare the newest block with a block explorer's; \
         otherwise set the clock (NTP)"
    };
    Some(format!("this machine and the chain are {seconds} s apart; {advice}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALLOWED: Duration = Duration::from_secs(120);

    #[test]
    fn an_old_block_is_not_blamed_on_the_clock_alone() {
        assert_eq!(clock_problem(1_120, 1_000, ALLOWED), None);
        assert!(clock_problem(1_121, 1_000, ALLOWED).unwrap().contains("121 s apart; the chain or its RPC"));
        assert!(clock_problem(1_000, 1_121, ALLOWED).unwrap().ends_with("121 s apart; set the clock (NTP)"));
    }
}
