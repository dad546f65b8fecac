//! Which logs a follower reads. A daemon leaves out those that only concern others, for two reasons. RPC services
//! charge for every byte that a subscription delivers. And on a chain with several blocks a second, the follower of an
//! idle daemon rests, without reading new blocks, until there is a selected log.

use alloy::primitives::{Address, B256, Log};
use alloy::rpc::types::Filter;

/// The logs that concern one follower.
#[derive(Debug, Clone)]
pub struct LogSelection {
    contracts: Vec<Address>,
    /// The signatures of the events that are read whomever they concern. All events are, if this is empty.
    events: Vec<B256>,
    /// A filter for further events, which are read only if they name this daemon in a topic.
    own: Option<Filter>,
}

impl LogSelection {
    /// All logs of these contracts.
    #[must_use]
    pub fn all_of(contracts: Vec<Address>) -> Self {
        Self { contracts, events: Vec::new(), own: None }
    }

    /// Keeps only the events with these signatures.
    #[must_use]
    pub fn only(self, events: Vec<B256>) -> Self {
        Self { events, ..self }
    }

    /// Adds the logs of a filter that names the daemon in a topic. They must be of the same contracts, and of other events
    /// than those of [`LogSelection::only`]. Without a WebSocket they do not end a rest.
    #[must_use]
    pub fn and_own(self, own: Filter) -> Self {
        Self { own: Some(own), ..self }
    }

    pub(crate) fn contracts(&self) -> &[Address] {
        &self.contracts
    }

    /// The filter of the events that are read whomever they concern.
    fn common_filter(&self) -> Filter {
        self.contract_filter().event_signature(self.events.clone())
    }

    /// One filter for several selections. It matches the events that any of them reads whomever they concern, and
    /// ignores their `own` filters.
    pub(crate) fn common_filter_of_all<'a>(selections: impl Iterator<Item = &'a Self> + Clone) -> Filter {
        let contracts = selections.clone().flat_map(|selection| selection.contracts.clone());
        let all = Self::all_of(contracts.collect());
        if selections.clone().any(|selection| selection.events.is_empty()) {
            return all.common_filter();
        }
        all.only(selections.flat_map(|selection| selection.events.clone()).collect()).common_filter()
    }

    /// One filter that matches all selected logs, and others too.
    pub(crate) fn contract_filter(&self) -> Filter {
        Filter::new().address(self.contracts.clone())
    }

    /// Filters that together match each selected log once, and no other.
    pub(crate) fn filters(&self) -> Vec<Filter> {
        std::iter::once(self.common_filter()).chain(self.own.clone()).collect()
    }

    pub(crate) fn contains(&self, log: &Log) -> bool {
        let signature = log.topics().first();
        let is_common = self.events.is_empty() || signature.is_some_and(|event| self.events.contains(event));
        let is_own = self.own.as_ref().is_some_and(|own| own.matches(log));
        self.contracts.contains(&log.address) && (is_common || is_own)
    }
}

impl From<Vec<Address>> for LogSelection {
    fn from(contracts: Vec<Address>) -> Self {
        Self::all_of(contracts)
    }
}

#[cfg(test)]
mod tests {
    use alloy::primitives::Bytes;

    use super::*;

    const BOOK: Address = Address::repeat_byte(1);
    const CREATED: B256 = B256::repeat_byte(2);
    const SETTLED: B256 = B256::repeat_byte(3);
    const ME: B256 = B256::repeat_byte(4);
    const OTHER: B256 = B256::repeat_byte(5);

    #[test]
    fn the_filters_match_each_selected_log_once_and_no_other() {
        let own = Filter::new().address(BOOK).event_signature(SETTLED).topic1(ME);
        let selection = LogSelection::all_of(vec![BOOK]).only(vec![CREATED]).and_own(own);
        let cases = [
            ("another's common event", BOOK, vec![CREATED, OTHER], true),
            ("an own event", BOOK, vec![SETTLED, ME], true),
            ("the same event of another", BOOK, vec![SETTLED, OTHER], false),
            ("another contract", Address::ZERO, vec![CREATED, ME], false),
            ("an anonymous event", BOOK, vec![], false),
        ];
        for (name, address, topics, is_selected) in cases {
            let log = Log::new_unchecked(address, topics, Bytes::new());
            let matching = selection.filters().iter().filter(|filter| filter.matches(&log)).count();
            assert_eq!(selection.contains(&log), is_selected, "{name}");
            assert_eq!(matching, usize::from(is_selected), "{name}");
        }
    }

    #[test]
    fn a_shared_filter_matches_what_any_follower_needs() {
        let orders = LogSelection::all_of(vec![BOOK]).only(vec![CREATED]);
        let everything = LogSelection::all_of(vec![Address::ZERO]);
        let calls = everything.clone().only(vec![OTHER]);
        let log = |address, event| Log::new_unchecked(address, vec![event], Bytes::new());

        let narrow = LogSelection::common_filter_of_all([&orders, &calls].into_iter());
        assert!(narrow.matches(&log(BOOK, CREATED)));
        assert!(narrow.matches(&log(Address::ZERO, OTHER)));
        assert!(!narrow.matches(&log(BOOK, SETTLED)));
        let wide = LogSelection::common_filter_of_all([&orders, &everything].into_iter());
        assert!(wide.matches(&log(Address::ZERO, SETTLED)));
    }
}
