//! When a request goes to a further replica. There is no I/O here.
//!
//! A request is repeated only after a failure. Time alone is no reason, since the first replica may be working on it.

/// A repeatable request is given up after so many replicas have had it and failed. It probably fails everywhere.
const MAX_FAILURES: usize = 3;

/// Whether a request may be sent again after so many replicas have had it and failed.
pub(crate) fn may_send_again(is_repeatable: bool, failures: usize) -> bool {
    failures == 0 || (is_repeatable && failures < MAX_FAILURES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_repeatable_or_unsent_request_is_sent_again() {
        let cases = [(false, 0, true), (false, 1, false), (true, 2, true), (true, 3, false)];
        for (is_repeatable, failures, expected) in cases {
            assert_eq!(may_send_again(is_repeatable, failures), expected, "{is_repeatable} {failures}");
        }
    }
}
