//! Spreads a job's orders over providers. Orders that all may bid for would go to the same best provider, so a job with
//! several leases divides the providers into groups, and opens each order to one group.

use iono_client::order::ProviderFilter;

use crate::spec::{MAX_LISTED_PROVIDERS, Terms};

/// Who may bid for an order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Bidders {
    pub(crate) filter: ProviderFilter,
    /// The index of their group; `None` if the order is open to all that the tenant allows.
    pub(crate) group: Option<usize>,
}

/// Providers that bid against each other.
struct Group {
    providers: Vec<u32>,
    /// The number of orders that they were offered.
    orders: usize,
}

#[derive(Default)]
pub(crate) struct ProviderGroups(Vec<Group>);

impl ProviderGroups {
    /// Makes a group for each lease, and gives the providers to the groups in turn, so that each has a cheap one.
    pub(crate) fn new(cheapest_first: &[u32], max_leases: usize) -> Self {
        if max_leases <= 1 {
            return Self::default();
        }
        let count = cheapest_first.len().min(max_leases);
        let group = |first: usize| {
            let members = cheapest_first[first..].iter().step_by(count).take(MAX_LISTED_PROVIDERS);
            Group { providers: members.copied().collect(), orders: 0 }
        };
        Self((0..count).map(group).collect())
    }

    /// Offers the next order to the group that has had the fewest, without its avoided providers. If no group has
    /// another provider, all may bid that the tenant allows. `None` if those are all avoided too.
    pub(crate) fn next_bidders(&mut self, terms: &Terms, avoided: &[u32]) -> Option<Bidders> {
        let is_welcome = |provider: &u32| !avoided.contains(provider);
        let usable =
            self.0.iter_mut().enumerate().filter(|(_, group)| group.providers.iter().any(is_welcome));
        let Some((index, group)) = usable.min_by_key(|(_, group)| group.orders) else {
            return Some(Bidders { filter: terms.filter(avoided)?, group: None });
        };
        group.orders += 1;
        let allowed = group.providers.iter().copied().filter(is_welcome).collect();
        Some(Bidders { filter: ProviderFilter::Allowed(allowed), group: Some(index) })
    }

    /// Offers no more orders to a group. The other groups keep their indexes.
    pub(crate) fn dissolve(&mut self, index: usize) {
        self.0[index].providers.clear();
    }
}

#[cfg(test)]
mod tests;
