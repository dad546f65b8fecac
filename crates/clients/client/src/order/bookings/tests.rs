use std::assert_matches;

use futures::FutureExt as _;

use super::*;

/// Providers from 1 on, with room for so many leases.
fn candidates(rooms: &[u64]) -> Vec<Candidate> {
    (1..).zip(rooms).map(|(provider, room)| Candidate { provider, room: *room }).collect()
}

fn book_all(bookings: &Bookings, market: &[Candidate]) -> Vec<Booking> {
    let mut booked = Vec::new();
    while let Destination::Direct(booking) = bookings.book(market) {
        booked.push(booking);
    }
    booked
}

#[test]
fn orders_go_to_different_providers_first_and_never_beyond_their_room() {
    let booked = book_all(&Bookings::default(), &candidates(&[3, 1, 2]));
    let providers: Vec<u32> = booked.iter().map(Booking::provider).collect();
    assert_eq!(providers, [1, 2, 3, 1, 3, 1]);
}

#[test]
fn orders_that_follow_each_other_all_go_to_the_best_provider() {
    let bookings = Bookings::default();
    for _ in 0..3 {
        let destination = bookings.book(&candidates(&[3, 3]));
        assert_matches!(destination, Destination::Direct(booking) if booking.provider() == 1);
    }
}

#[test]
fn an_order_without_room_waits_for_the_open_ones() {
    let bookings = Bookings::default();
    let booked = book_all(&bookings, &candidates(&[1, 1]));
    assert_matches!(bookings.book(&candidates(&[1, 1])), Destination::AfterOpenOrders);
    assert_eq!(bookings.wait_for_open_orders().now_or_never(), None);

    drop(booked);
    assert_eq!(bookings.wait_for_open_orders().now_or_never(), Some(()));
    assert_matches!(bookings.book(&[]), Destination::Auction);
}

#[test]
fn providers_that_have_declined_are_passed_over_for_a_while() {
    let start = Instant::now();
    let declined = History { declined_at: Some(start), ..History::default() };
    for (declines, elapsed, expected) in [
        (1, Duration::ZERO, Destination::Direct(2)),
        (2, Duration::ZERO, Destination::Direct(3)),
        (3, Duration::ZERO, Destination::Auction),
        (3, DECLINE_MEMORY, Destination::Direct(1)),
    ] {
        let histories = (1..=declines).map(|provider| (provider, declined)).collect();
        assert_eq!(choose(&histories, &candidates(&[1; 4]), start + elapsed), expected, "{declines}");
    }
}
