//! Keeps a node from leaving its version while it may still be paid. A node that leaves deletes its ledgers, and with
//! them the callers' signatures that a settlement needs.

use std::time::Duration;

use iono_time::{Timestamp, days};

use super::claims::Stage;

/// How long a node that would leave goes on trying to settle. Its peers may have left for good, and nothing is settled
/// without them.
const LAST_ATTEMPTS_TIME: Duration = days(3);

#[derive(Debug, Default)]
pub(super) struct Departure {
    /// The time since which the node would leave. A restart begins anew, since nothing was tried meanwhile.
    due_since: Option<Timestamp>,
}

impl Departure {
    /// The stage by which the node acts, after it has looked at its accounts.
    pub(super) fn postpone(&mut self, stage: Stage, has_unfinished_account: bool, now: Timestamp) -> Stage {
        if stage != Stage::Leaving {
            self.due_since = None;
            return stage;
        }
        let gives_up_at = *self.due_since.get_or_insert(now) + LAST_ATTEMPTS_TIME;
        if has_unfinished_account && now < gives_up_at { Stage::Ending } else { Stage::Leaving }
    }
}

#[cfg(test)]
mod tests {
    use super::Stage::*;
    use super::*;
    use crate::feed::SECOND;

    #[test]
    fn a_node_stays_while_a_settlement_fails() {
        let mut departure = Departure::default();
        let looks = [
            ("it serves", Serving, true, Duration::ZERO, Serving),
            ("it returns after a month", Leaving, true, days(30), Ending),
            ("it goes on failing", Leaving, true, days(33) - SECOND, Ending),
            ("all is settled", Leaving, false, days(33) - SECOND, Leaving),
            ("its peers stay away", Leaving, true, days(33), Leaving),
        ];
        for (case, stage, has_unfinished_account, elapsed, expected) in looks {
            let now = Timestamp::EPOCH + elapsed;
            assert_eq!(departure.postpone(stage, has_unfinished_account, now), expected, "{case}");
        }
    }
}
