use super::*;

const WINDOW: BiddingWindow = BiddingWindow { created: 100, close_block: 105 };
const LAST_ROUND: u64 = 103;
const PROVIDERS: u32 = 1_000;

fn order(id: u64) -> OpenOrder {
    OpenOrder {
        id: OrderId(id),
        kind: OrderKind::default(),
        window: WINDOW,
        audience: Audience::Everybody,
        bids: 0,
        best_score: 0,
        own_score: Some(50),
        takes_last_room: true,
        max_chance: 1.0,
    }
}

fn at(head: u64, providers: u32) -> Conditions {
    Conditions { head, reaction_blocks: 1, providers }
}

fn bidders() -> Vec<Bidder> {
    (0..PROVIDERS).map(|seed| Bidder::new(seed.into())).collect()
}

fn count_bids(bidders: &mut [Bidder], order: OpenOrder, conditions: Conditions) -> usize {
    bidders.iter_mut().map(|bidder| bidder.choose(&[order], &conditions).len()).sum()
}

fn after_a_match_with_enough_bids() -> Vec<Bidder> {
    let mut bidders = bidders();
    for bidder in &mut bidders {
        bidder.choose(&[order(1)], &at(WINDOW.created, PROVIDERS));
        bidder.learn(OrderId(1), AuctionResult::Matched { bids: 10, winning_score: 50 });
    }
    bidders
}

#[test]
fn on_a_small_market_everybody_bids_at_once() {
    assert_eq!(count_bids(&mut bidders(), order(1), at(WINDOW.created, 10)), PROVIDERS as usize);
}

#[test]
fn the_only_provider_that_fits_a_new_kind_of_order_bids_by_the_last_round() {
    assert_eq!(count_bids(&mut bidders(), order(1), at(LAST_ROUND, 10_000)), PROVIDERS as usize);
}

#[test]
fn a_single_poor_bid_does_not_keep_better_offers_from_a_rare_order() {
    let with_one_bid = |best_score| OpenOrder { bids: 1, best_score, ..order(1) };
    assert_eq!(count_bids(&mut bidders(), with_one_bid(49), at(LAST_ROUND, 10_000)), PROVIDERS as usize);
    assert!(count_bids(&mut bidders(), with_one_bid(50), at(LAST_ROUND, 10_000)) < 10);
}

#[test]
fn a_known_kind_of_order_draws_no_flood_in_its_last_round() {
    let bids = count_bids(&mut after_a_match_with_enough_bids(), order(2), at(LAST_ROUND, PROVIDERS));
    assert!((20..60).contains(&bids), "{bids} bids");
}

#[test]
fn after_a_void_order_the_next_of_its_kind_reaches_everybody() {
    let mut bidders = after_a_match_with_enough_bids();
    for bidder in &mut bidders {
        bidder.choose(&[order(2)], &at(WINDOW.created, PROVIDERS));
        bidder.learn(OrderId(2), AuctionResult::Void);
    }
    assert_eq!(count_bids(&mut bidders, order(3), at(LAST_ROUND, PROVIDERS)), PROVIDERS as usize);
}

#[test]
fn a_flood_of_worse_bids_does_not_drive_out_a_better_offer() {
    let bids_after_flood = |winning_score| {
        let mut bidders = bidders();
        for bidder in &mut bidders {
            bidder.choose(&[order(1)], &at(WINDOW.created, 100));
            bidder.learn(OrderId(1), AuctionResult::Matched { bids: 64, winning_score });
        }
        count_bids(&mut bidders, order(2), at(WINDOW.created, 100))
    };
    assert!(bids_after_flood(49) > 150, "the chance of a tenth has doubled");
    assert!(bids_after_flood(51) < 30);
}

#[test]
fn only_a_better_offer_joins_an_order_with_enough_bids() {
    let crowded = OpenOrder { bids: TARGET_BIDS, best_score: 50, ..order(1) };
    let better = OpenOrder { own_score: Some(51), ..crowded };
    assert_eq!(Bidder::new(1).choose(&[crowded], &at(101, 6)), []);
    assert_eq!(Bidder::new(1).choose(&[better], &at(101, 6)), [OrderId(1)]);
}

#[test]
fn a_direct_order_comes_first_and_then_the_order_with_the_fewest_bids() {
    let orders =
        [OpenOrder { bids: 2, ..order(1) }, order(2), OpenOrder { audience: Audience::Direct, ..order(3) }];
    for mut bidder in bidders() {
        assert_eq!(bidder.choose(&orders, &at(LAST_ROUND, 6)), [3, 2, 1].map(OrderId));
    }
}

#[test]
fn only_a_provider_that_has_to_choose_waits_for_its_turn() {
    let bidding_at_once = |takes_last_room| {
        let orders = [1, 2].map(|id| OpenOrder { takes_last_room, ..order(id) });
        let choices = bidders().into_iter().map(|mut bidder| bidder.choose(&orders, &at(WINDOW.created, 6)));
        choices.filter(|choice| !choice.is_empty()).count()
    };
    assert_eq!(bidding_at_once(false), PROVIDERS as usize);
    assert!((200..300).contains(&bidding_at_once(true)), "a quarter in the first of four rounds");
}

#[test]
fn a_spent_budget_limits_auctions_but_not_direct_orders() {
    let last_round = at(LAST_ROUND, 1);
    let named = |audience| OpenOrder { audience, max_chance: 0.125, ..order(1) };
    assert!((90..160).contains(&count_bids(&mut bidders(), named(Audience::Everybody), last_round)));
    assert!((90..160).contains(&count_bids(&mut bidders(), named(Audience::AllowList), last_round)));
    assert_eq!(count_bids(&mut bidders(), named(Audience::Direct), last_round), PROVIDERS as usize);
}
