use iono_vault::{Price, Prices};

use super::*;
use crate::fixtures::{DAY, HOUR, SECOND, WEEK};
use crate::holders::fixtures::{NOW, PRICES, back_for, draining, holder, newly_chosen, numbered, silent_for};

const SIZE: Size = Size { needed: 3, wanted: 5, write_quorum: 3 };

/// Whether the first of `members` is released, if the vault has `healthy` more holders.
fn is_released(members: Vec<Member>, healthy: usize, is_data_safe: bool, has_journal: bool) -> bool {
    released(members, healthy, is_data_safe, has_journal).contains(&ProviderId(1))
}

fn released(
    mut members: Vec<Member>,
    healthy: usize,
    is_data_safe: bool,
    has_journal: bool,
) -> Vec<ProviderId> {
    members.extend(vec![holder(); healthy]);
    let members = numbered(members);
    let visit =
        |provider: &ProviderId| Visit { provider: *provider, verdict: None, earns_rent: false, has_journal };
    let visits: Vec<Visit> = members.keys().map(visit).collect();
    to_release(&members, &visits, SIZE, is_data_safe, NOW)
}

#[test]
fn nobody_is_released_before_its_replacement_holds_the_data() {
    let mut forked = holder();
    forked.notes.is_forked = true;
    for (what, member, fewest_healthy) in [
        ("healthy", holder(), None),
        ("it may come back", silent_for(3 * DAY - SECOND), None),
        ("it is gone", silent_for(3 * DAY), Some(5)),
        ("it failed audits", Member { penalty: u8::MAX, ..holder() }, Some(5)),
        ("it is full", Member { is_surplus: true, free_bytes: 0, ..holder() }, Some(5)),
        ("it closed its channel", Member { has_closed_channel: true, ..holder() }, Some(3)),
        ("it is too expensive", Member { is_too_expensive: true, ..holder() }, Some(3)),
        ("it has an abandoned commit", forked, Some(3)),
        ("it drains", Member { is_surplus: true, ..draining() }, Some(3)),
    ] {
        let found = (0..7).find(|healthy| is_released(vec![member.clone()], *healthy, true, true));
        assert_eq!(found, fewest_healthy, "{what}");
        assert!(!is_released(vec![member.clone()], 5, false, true), "{what}, and a copy is missing");
        assert!(!is_released(vec![member], 5, true, false), "{what}, and the journal is missing");
    }
}

#[test]
fn a_stand_in_stays_until_the_others_have_been_back_for_a_week() {
    let stand_in = || Member { is_surplus: true, ..holder() };
    assert!(!is_released(vec![stand_in(), back_for(WEEK - SECOND)], 4, true, true));
    assert!(is_released(vec![stand_in(), back_for(WEEK)], 4, true, true));
}

#[test]
fn one_holder_with_raised_prices_goes_for_each_replacement() {
    let raised = Prices { storage: Price(PRICES.storage.0 + 1), ..PRICES };
    let expensive = newly_chosen(Member { asked: Some(raised), is_surplus: true, ..holder() });
    for (healthy, expected) in [(3, 0), (4, 1), (5, 2)] {
        assert_eq!(
            released(vec![expensive.clone(); 2], healthy, true, true).len(),
            expected,
            "{healthy} healthy"
        );
    }
}

#[test]
fn a_new_indexer_releases_no_quorum_that_it_has_never_heard() {
    let unheard = Member { asked: None, prices: None, ..silent_for(40 * DAY) };
    assert!(is_released(vec![unheard.clone(); 2], 5, true, true));
    assert!(!is_released(vec![unheard; 3], 5, true, true));
}

#[test]
fn a_holder_in_good_standing_is_paid_before_its_release() {
    let leaving = || Member { is_surplus: true, ..draining() };
    for (what, mut member, is_paid, uncounted_time, awaits) in [
        ("all is paid", leaving(), true, HOUR, false),
        ("the fund is short", leaving(), false, Duration::ZERO, true),
        ("its rent waits for an audit", leaving(), true, DAY, true),
        ("it is always late", leaving(), true, WEEK, false),
        ("it is too expensive", Member { is_too_expensive: true, ..holder() }, false, Duration::ZERO, false),
        ("it is gone", silent_for(3 * DAY), false, 3 * DAY, false),
    ] {
        member.account.counted_at = Some(NOW - uncounted_time);
        assert_eq!(awaits_payment(&member, is_paid, NOW), awaits, "{what}");
    }
    assert!(awaits_payment(&leaving(), true, NOW), "a new indexer has yet to begin its account");
}
