//! Decides which providers may bid for a host.

use iono_client::order::ProviderFilter;

/// The filters to order with, one after the other until a provider bids.
///
/// The loss of one provider should not take the host and a replica at once, so the first filter leaves out the providers
/// of `replicas`. Those of `lost_hosts` come last. All filters stay within the one that the user has chosen.
pub(crate) fn filters(chosen: &ProviderFilter, lost_hosts: &[u32], replicas: &[u32]) -> Vec<ProviderFilter> {
    let all_used = [lost_hosts, replicas].concat();
    let avoided_in_turn = [all_used.as_slice(), lost_hosts, &[]];
    let mut filters: Vec<_> = avoided_in_turn.iter().filter_map(|avoided| chosen.without(avoided)).collect();
    filters.dedup();
    filters
}

#[cfg(test)]
mod tests {
    use ProviderFilter::{Allowed, Anyone, Denied};

    use super::*;

    #[test]
    fn used_providers_are_avoided_within_the_users_choice() {
        let seven: Vec<u32> = (11..=17).collect();
        let with_first = [seven.as_slice(), &[1]].concat();
        for (chosen, lost_hosts, replicas, expected) in [
            (Anyone, vec![], vec![], vec![Anyone]),
            (Anyone, vec![], vec![2, 2, 3], vec![Denied(vec![2, 3]), Anyone]),
            (Anyone, vec![1], vec![2], vec![Denied(vec![1, 2]), Denied(vec![1]), Anyone]),
            (Allowed(vec![1, 2]), vec![1], vec![2], vec![Allowed(vec![2]), Allowed(vec![1, 2])]),
            (Denied(seven.clone()), vec![1], vec![2], vec![Denied(with_first), Denied(seven)]),
        ] {
            assert_eq!(filters(&chosen, &lost_hosts, &replicas), expected);
        }
    }
}
