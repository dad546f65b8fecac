use super::ProviderFilter::{Allowed, Anyone, Denied};
use super::*;

fn bidders(filter: ProviderFilter, group: Option<usize>) -> Option<Bidders> {
    Some(Bidders { filter, group })
}

#[test]
fn orders_take_turns_among_groups_until_none_is_left() {
    let terms = Terms::default();
    let mut groups = ProviderGroups::new(&[5, 1, 3], 2);
    assert_eq!(groups.next_bidders(&terms, &[]), bidders(Allowed(vec![5, 3]), Some(0)));
    assert_eq!(groups.next_bidders(&terms, &[]), bidders(Allowed(vec![1]), Some(1)));
    assert_eq!(groups.next_bidders(&terms, &[1, 5]), bidders(Allowed(vec![3]), Some(0)));
    groups.dissolve(0);
    assert_eq!(groups.next_bidders(&terms, &[1]), bidders(Denied(vec![1]), None));
    assert_eq!(groups.next_bidders(&Terms { allow: vec![1], ..terms }, &[1]), None);
}

#[test]
fn a_job_of_one_lease_asks_everybody() {
    let mut groups = ProviderGroups::new(&[5, 1], 1);
    assert_eq!(groups.next_bidders(&Terms::default(), &[]), bidders(Anyone, None));
}

#[test]
fn a_group_fits_into_an_order() {
    let providers: Vec<u32> = (1..10_000).collect();
    let groups = ProviderGroups::new(&providers, 4);
    assert!(groups.0.iter().all(|group| group.providers.len() == MAX_LISTED_PROVIDERS));
}
