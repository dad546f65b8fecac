use iono_vault::{Price, Prices};

use super::*;
use crate::fixtures::{DAY, HOUR, SECOND, providers};
use crate::holders::fixtures::{PRICES, draining, holder, newly_chosen, numbered, silent_for};
use crate::money::fixtures::{channel, fund};

const SIZE: Size = Size { needed: 1, wanted: 2, write_quorum: 1 };

fn full() -> Member {
    Member { free_bytes: 0, ..holder() }
}

fn surplus_of(members: Vec<Member>) -> Vec<u32> {
    let mut members = numbered(members);
    review(&mut members, SIZE);
    members.retain(|_, member| member.is_surplus);
    members.into_keys().map(|provider| provider.0).collect()
}

#[test]
fn the_least_useful_holder_is_surplus() {
    let small = || Member { bytes: 1, ..holder() };
    let surplus = || Member { is_surplus: true, ..holder() };
    for (what, members, expected) in [
        ("the one with the fewest bytes", vec![small(), holder(), holder()], vec![1]),
        ("a stand-in before a small one", vec![small(), newly_chosen(holder()), holder()], vec![2]),
        ("a full one before a small one", vec![small(), full(), holder()], vec![2]),
        ("one that is leaving goes on", vec![small(), full(), surplus()], vec![3]),
        ("it stays if it is needed again", vec![silent_for(HOUR), holder(), surplus()], vec![]),
    ] {
        assert_eq!(surplus_of(members), expected, "{what}");
    }
}

#[test]
fn holders_are_added_while_too_few_count_or_have_room() {
    for (what, members, expected) in [
        ("a new vault", vec![], 2),
        ("all is well", vec![holder(), holder()], 0),
        ("one may come back", vec![holder(), silent_for(3 * DAY - SECOND)], 0),
        ("one is gone", vec![holder(), silent_for(3 * DAY)], 1),
        ("repairs need a stand-in", vec![full(), silent_for(HOUR)], 1),
        ("one drains", vec![holder(), draining()], 1),
        ("no spare one has room", vec![holder(), full()], 1),
        ("a full one is leaving already", vec![holder(), full(), Member { is_surplus: true, ..full() }], 0),
    ] {
        assert_eq!(review(&mut numbered(members), SIZE), expected, "{what}");
    }
}

#[test]
fn stand_ins_are_added_until_those_that_sign_are_a_majority() {
    let size = Size { needed: 3, wanted: 5, write_quorum: 3 };
    for (working, silent, expected) in [(3, 2, 0), (2, 3, 2), (3, 3, 1), (4, 3, 0), (5, 5, 1), (6, 5, 0)] {
        let mut members = numbered([vec![holder(); working], vec![silent_for(HOUR); silent]].concat());
        assert_eq!(review(&mut members, size), expected, "{working} work, and {silent} are silent");
        assert!(members.values().all(|member| !member.is_surplus), "{members:?}");
    }
}

#[test]
fn a_silent_member_without_a_channel_does_not_stop_recruiting() {
    let inherited = Member { is_silent: true, ..Member::default() };
    let newcomer = newly_chosen(inherited.clone());
    assert!(is_void(&newcomer, false));
    assert!(!is_void(&newcomer, true), "its channel needs a notice");
    assert!(!is_void(&inherited, false), "it may have data");
    assert_eq!(review(&mut numbered(vec![inherited, silent_for(3 * DAY)]), SIZE), 1);
    assert_eq!(review(&mut numbered(vec![newcomer, holder()]), SIZE), 1);
}

#[test]
fn a_draining_holder_counts_until_writes_can_do_without_it() {
    for (what, members, expected) in [
        ("nobody else", vec![draining()], vec![]),
        ("the other is silent", vec![draining(), silent_for(HOUR)], vec![]),
        ("the other is only chosen", vec![draining(), newly_chosen(Member::default())], vec![]),
        ("both drain", vec![draining(), draining()], vec![2]),
        ("the other takes writes", vec![draining(), holder()], vec![1]),
    ] {
        assert_eq!(surplus_of(members), expected, "{what}");
    }
}

#[test]
fn a_holder_that_asks_for_more_than_it_offered_is_replaced() {
    let asked = Some(Prices { storage: Price(PRICES.storage.0 + 1), ..PRICES });
    assert_eq!(surplus_of(vec![newly_chosen(Member { asked, ..holder() }), holder()]), [1]);
}

/// A fund with channels to these providers, of which the first `ended` are closed.
fn fund_with(numbers: &[u32], ended: usize) -> FundState {
    let mut view = fund(0);
    for (place, provider) in numbers.iter().enumerate() {
        view.channels.push(Channel { closed: place < ended, ..channel(*provider, 1) });
    }
    view
}

#[test]
fn a_new_indexer_tells_a_stand_in_by_the_order_of_the_channels() {
    let view = fund_with(&[1, 3, 2, 1], 1);
    let mut members = MemberMap::new();
    assert!(adopt(&mut members, &view));
    assert!(!adopt(&mut members, &view));
    review(&mut members, SIZE);
    assert!(members[&ProviderId(1)].is_surplus, "{members:?}");
    assert_eq!(by_seniority(&members), providers([3, 2, 1]));
}

#[test]
fn a_former_manager_forgets_only_holders_that_were_replaced() {
    let members = numbered(vec![holder(), holder()]);
    assert_eq!(released_by_another(&members, &fund_with(&[1, 2, 3], 1), SIZE), providers([1]));
    for ended in [1, 2] {
        assert!(released_by_another(&members, &fund_with(&[1, 2], ended), SIZE).is_empty());
    }
}
