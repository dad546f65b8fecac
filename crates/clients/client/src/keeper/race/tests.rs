use iono_lease_api::NoBidReason;

use super::NoBid::{Busy, LeftToOthers, Other, PerhapsBusy};
use super::*;

#[test]
fn only_a_lack_of_room_or_time_may_be_a_race() {
    let cases: [(BidDecision, &[&str], NoBid); 9] = [
        (BidDecision::NoBid, &["busy"], Busy),
        (BidDecision::NoBid, &["turn"], LeftToOthers),
        (BidDecision::NoBid, &["gpu"], PerhapsBusy),
        (BidDecision::NoBid, &["leases"], PerhapsBusy),
        (BidDecision::NoBid, &["price"], Other),
        (BidDecision::NoBid, &["cpu", "price"], Other),
        (BidDecision::NoBid, &[], Other),
        (BidDecision::Bid, &[], PerhapsBusy),
        (BidDecision::Unknown, &[], Other),
    ];
    for (decision, dimensions, expected) in cases {
        let reason = |name: &&str| NoBidReason { dimension: (*name).to_owned(), message: String::new() };
        let reasons = dimensions.iter().map(reason).collect();
        let answer = BidAnswer { order: OrderId(1), decision, rate: None, reasons };
        assert_eq!(classify(&answer), expected, "{decision:?} {dimensions:?}");
    }
}

#[test]
fn the_message_says_all_only_if_all_have_said_so() {
    let cases: [(&[NoBid], Option<usize>, &str); 6] = [
        (&[Busy; 5], Some(5), "all five fitting providers were busy with other orders"),
        (&[Busy, PerhapsBusy, Other], Some(3), "two fitting providers were busy with other orders"),
        (&[Busy; 32], None, "32 fitting providers were busy with other orders"),
        (&[Busy], Some(1), "the only fitting provider was busy with other orders"),
        (&[LeftToOthers, Other], Some(2), "a fitting provider left it to others"),
        (
            &[Busy, LeftToOthers],
            Some(2),
            "both fitting providers were busy with other orders, or left this one to others",
        ),
    ];
    for (answers, fitting, expected) in cases {
        assert_eq!(LostRace::from_answers(answers, fitting, true).unwrap().to_string(), expected);
    }
}

#[test]
fn a_race_is_inferred_only_beside_another_order() {
    let is_race = |answers: &[NoBid], had_rivals| LostRace::from_answers(answers, None, had_rivals).is_some();
    assert!(!is_race(&[], true));
    assert!(!is_race(&[Other], true));
    assert!(!is_race(&[PerhapsBusy], false));
    assert!(is_race(&[PerhapsBusy], true));
    assert!(is_race(&[PerhapsBusy, Busy], false));
}

#[test]
fn a_rival_had_bids_while_the_order_was_open() {
    let words = OrderWords { close_block: 105, ..OrderWords::default() };
    let order = VoidOrder { id: 7, block: 100, words };
    for (close_block, occupancy, expected) in
        [(105, 1, true), (105, 0, false), (98, 1, true), (97, 1, false), (110, 1, true), (111, 1, false)]
    {
        let other = OrderWords { close_block, occupancy, ..OrderWords::default() };
        assert_eq!(is_rival(&order, &other), expected, "{close_block} {occupancy}");
    }
}
