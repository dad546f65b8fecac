//! Turns an auction into a direct order, whose allow list names one provider. That provider accepts it in one
//! transaction, or is its only bidder if it or the market is too old for that.

use std::cmp::Reverse;

use alloy::primitives::B256;
use iono_bindings::order_flags;
use iono_matching::{Bid, BidScore};
use rand::seq::SliceRandom as _;

use super::bookings::{Booking, Bookings, Candidate, Destination};
use super::features::Wanted;
use crate::client::Client;
use crate::draft::OrderDraft;
use crate::error::Result;
use crate::event::Event;
use crate::market::eligibility::eligible_providers;
use crate::prices::{per_hour, rate_of_dollars};
use crate::remote::CONCURRENT_REQUESTS;
use crate::screening::Screening;

/// The order pays at most this multiple of the listed rent, since a token's price may move.
const RENT_MARGIN: f64 = 1.1;
/// The same for the listed gas. Accepting takes a quarter more than a bid does, and the fee may rise.
const GAS_MARGIN: f64 = 2.0;
/// Added for ports and for a provider's lowest price, which are not in its list.
const UNLISTED_DOLLARS_PER_HOUR: f64 = 0.02;

/// A provider's offer as the bid that is to be expected of it.
struct ExpectedBid {
    candidate: Candidate,
    score: BidScore,
    /// The most that it should ask.
    max_dollars_per_hour: f64,
}

/// Narrows a draft to one provider. Returns `None`, and leaves it as it is, if the order has to be an auction.
pub(super) async fn narrow(
    client: &Client,
    bookings: &Bookings,
    draft: &mut OrderDraft,
    wanted: &Wanted<'_>,
    screening: &Screening,
) -> Result<Option<Booking>> {
    // A gateway publishes neither the room nor the prices of its light nodes.
    if draft.flags & order_flags::FIZZ != 0 {
        return Ok(None);
    }
    loop {
        let bids = expected_bids(client, draft, wanted, screening).await?;
        let candidates: Vec<Candidate> = bids.iter().map(|bid| bid.candidate).collect();
        let booking = match bookings.book(&candidates) {
            Destination::Direct(booking) => booking,
            Destination::Auction => return Ok(None),
            Destination::AfterOpenOrders => {
                client.emit(Event::WaitingForOwnOrders);
                bookings.wait_for_open_orders().await;
                continue;
            }
        };
        draft.allow_only(booking.provider());
        // Without rivals, nothing else holds a provider to its list.
        if let Some(bid) = bids.iter().find(|bid| bid.candidate.provider == booking.provider()) {
            draft.rate = draft.rate.min(rate_of_dollars(bid.max_dollars_per_hour, draft.token.price));
        }
        return Ok(Some(booking));
    }
}

/// Holds the auction among a sample of the published offers, and returns the best first. Its seed is random, so that
/// the score's points for chance spread tenants over providers that are about equally good.
async fn expected_bids(
    client: &Client,
    draft: &OrderDraft,
    wanted: &Wanted<'_>,
    screening: &Screening,
) -> Result<Vec<ExpectedBid>> {
    let chain = client.chain();
    let (admitted, terms) = tokio::try_join!(draft.provider_filter.load(chain), draft.scoring_terms(chain))?;
    let (mut asked, _) = eligible_providers(&admitted, draft);
    asked.retain(|provider| {
        !screening.barred.contains(provider.id) && !screening.doubted.contains(provider.id)
    });
    asked.shuffle(&mut rand::rng());
    asked.truncate(CONCURRENT_REQUESTS);
    let offers = wanted.offers_of_likely_bidders(client, &asked).await;

    let resources = &draft.plan.resources;
    let seed = B256::from(rand::random::<[u8; 32]>());
    let mut bids = Vec::new();
    for provider in asked {
        let Some(offer) = offers.get(&provider.id) else { continue };
        let Some(rent) = offer.estimate(resources) else { continue };
        let gas = per_hour(offer.gas_dollars(), draft.duration);
        // The margins count for the score too, or a provider would gain by listing its rent as gas.
        let with_margins = rent * RENT_MARGIN + gas * GAS_MARGIN;
        let rate = rate_of_dollars(with_margins, draft.token.price);
        let [profile] = provider.profile.packed();
        bids.push(ExpectedBid {
            candidate: Candidate { provider: provider.id, room: offer.room_for(resources) },
            score: terms.score(&Bid::pack(profile, 0, rate.0), &seed),
            max_dollars_per_hour: with_margins + UNLISTED_DOLLARS_PER_HOUR,
        });
    }
    bids.sort_by_key(|bid| Reverse(bid.score));
    Ok(bids)
}
