//! Keeps a node from leaving while it may still be paid. Its ledgers go with it, and they have the callers' signatures.

use iono_time::DAY;

use super::claims::Stage;

/// How long a node that would leave goes on trying to settle. Its peers may have left for good, and nothing is settled
/// without them.
const LAST_ATTEMPTS_SECS: u64 = 3 * DAY;

#[derive(Debug, Default)]
pub(super) struct Departure {
    /// The unix time since which the node would leave. A restart begins anew, since nothing was tried meanwhile.
    due_since: Option<u64>,
}

impl Departure {
    /// The stage by which the node acts, after it has looked at its accounts.
    pub(super) fn postpone(&mut self, stage: Stage, has_unfinished_account: bool, now: u64) -> Stage {
        if stage != Stage::Leaving {
            self.due_since = None;
            return stage;
        }
        let gives_up_at = *self.due_since.get_or_insert(now) + LAST_ATTEMPTS_SECS;
        if has_unfinished_account && now < gives_up_at { Stage::Ending } else { Stage::Leaving }
    }
}

#[cfg(test)]
mod tests {
    use super::Stage::*;
    use super::*;

    #[test]
    fn a_node_stays_while_a_settlement_fails() {
        let mut departure = Departure::default();
        let looks = [
            ("it serves", Serving, true, 0, Serving),
            ("it returns after a month", Leaving, true, 30 * DAY, Ending),
            ("it goes on failing", Leaving, true, 33 * DAY - 1, Ending),
            ("all is settled", Leaving, false, 33 * DAY - 1, Leaving),
            ("its peers stay away", Leaving, true, 33 * DAY, Leaving),
        ];
        for (case, stage, has_unfinished_account, now, expected) in looks {
            assert_eq!(departure.postpone(stage, has_unfinished_account, now), expected, "{case}");
        }
    }
}
