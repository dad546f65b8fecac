//! Tells a user why the traffic of a pass has stopped or will stop soon, and what to do.

use crate::wire::{State, Usage};

/// A pass warns when it has used so much of its limit.
const WARNING_PERCENT: u128 = 80;

impl State {
    /// Why no traffic flows, and what to do; `None` if it does.
    #[must_use]
    pub fn reason(self) -> Option<&'static str> {
        Some(match self {
            Self::Active => return None,
            Self::LimitReached => "the limit is reached: `iono vpn top-up` raises it",
            Self::Unsigned => {
                "the exit has counted more than this machine has signed: run `iono vpn socks`, and if that does not \
                 help, add --accept-count to pay the difference"
            }
            Self::NoChain => {
                "the exit cannot read the pass on the chain: wait, or end it with `iono vpn close`"
            }
            Self::ExitFailing => "the exit is restoring its tunnels or its firewall: wait",
            Self::Ended => "the pass has ended: `iono vpn close` returns the unused money",
            Self::Unknown => "the exit has stopped the traffic: `iono vpn close` returns the unused money",
        })
    }
}

impl Usage {
    /// Says that traffic will stop soon, and what to do; `None` if enough is left, or if it has stopped.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        limit_warning(self.state, self.used, self.limit)
    }
}

/// The warning for a pass that is active and has used most of its limit.
pub fn limit_warning(state: State, used_bytes: u64, limit_bytes: u64) -> Option<String> {
    let is_near_limit = u128::from(used_bytes) * 100 >= u128::from(limit_bytes) * WARNING_PERCENT;
    (state == State::Active && is_near_limit).then(|| {
        format!("the pass has used {WARNING_PERCENT}% of its limit or more: `iono vpn top-up` raises it")
    })
}
