//! Finds out whether an order that got no bid is worth placing again. Each order costs gas, so that is done only if it
//! has lost a race, and not if nobody can serve it.
//!
//! A bid holds room on its provider's machines until its order is decided. So of several orders at the same time, one
//! may find all room held, although that is free again moments later. This order has *lost a race*, and the others are
//! its *rivals*.
//!
//! The providers that fit the order are asked why they did not bid. Each reason in an answer has a *dimension*, a word
//! that names its kind. Two of them state a race: `busy` says that bids held the room, and `turn` that the provider
//! left the order to others by lot. Providers up to 0.4.0 only name the resource that their bids held. From that a race
//! is inferred, if they have no such lack now and another order had bids at the time.

#[cfg(test)]
mod tests;

use std::fmt;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use iono_bindings::{OrderWords, order_flags};
use iono_error::Result;
use iono_lease_api::{BidAnswer, BidDecision, NoBidReason};
use iono_matching::eligibility::why_not_any;
use iono_primitives::{OrderId, OrderState, Resources};
use iono_reader::chain::Chain;
use iono_reader::provider_api::query_provider;
use iono_reader::providers;
use iono_reader::providers::Provider;
use rand::seq::SliceRandom as _;
use tokio::time::{Instant, timeout_at};

use crate::client::Client;
use crate::draft::unpack_ids;
use crate::event::Event;
use crate::lease::terms;
use crate::leases::many_order_words;
use crate::offers::{self, ANSWER_TIMEOUT, ProviderOffer};

/// Largest number of providers that are asked. One busy provider among them is enough.
const MAX_ASKED: usize = 32;
/// Number of providers that are read from the registry at once, in the search for those that fit.
const REGISTRY_BATCH: usize = 512;
/// Time after which the search reads no further batch of providers.
const SEARCH_TIME: Duration = Duration::from_secs(2);
/// Once a provider has stated a race, the others have only this long. Their answers would only change the message.
const FURTHER_ANSWERS_TIMEOUT: Duration = Duration::from_millis(300);
/// Number of orders on each side of the void one that are looked at for rivals.
const NEIGHBOURS: u64 = 64;

/// The dimensions with which a provider up to 0.4.0 declines while bids hold its room, or keep it from deciding in time.
const SIGNS_OF_RACE: [&str; 6] = ["cpu", "memory", "storage", "gpu", "leases", "time"];

/// An order that has ended without a bid.
pub(super) struct VoidOrder {
    pub(super) id: u64,
    /// The block in which it was placed.
    pub(super) block: u64,
    pub(super) words: OrderWords,
}

/// Why a provider that fits an order has not bid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum NoBid {
    Busy,
    LeftToOthers,
    /// The provider lacked room or time, which other orders may explain.
    PerhapsBusy,
    /// The provider has another reason, or gives none.
    Other,
}

/// What the fitting providers have said of an order that is worth placing again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LostRace {
    stated_busy: usize,
    inferred_busy: usize,
    left_to_others: usize,
    /// Whether these are all providers that fit the order.
    is_everybody: bool,
}

impl LostRace {
    /// `None` if no answer speaks of a race. `fitting` is the number of all fitting providers, if that is known.
    fn from_answers(answers: &[NoBid], fitting: Option<usize>, had_rivals: bool) -> Option<Self> {
        let count = |wanted: NoBid| answers.iter().filter(|answer| **answer == wanted).count();
        let mut race = Self {
            stated_busy: count(NoBid::Busy),
            inferred_busy: if had_rivals { count(NoBid::PerhapsBusy) } else { 0 },
            left_to_others: count(NoBid::LeftToOthers),
            is_everybody: false,
        };
        race.is_everybody = fitting == Some(race.providers());
        (race.providers() > 0).then_some(race)
    }

    fn providers(self) -> usize {
        self.stated_busy + self.inferred_busy + self.left_to_others
    }
}

impl fmt::Display for LostRace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = self.providers();
        match (count, self.is_everybody) {
            (1, true) => write!(f, "the only fitting provider")?,
            (1, false) => write!(f, "a fitting provider")?,
            (2, true) => write!(f, "both fitting providers")?,
            (_, true) => write!(f, "all {} fitting providers", spelled(count))?,
            (_, false) => write!(f, "{} fitting providers", spelled(count))?,
        }
        match self.left_to_others {
            0 if count == 1 => write!(f, " was busy with other orders"),
            0 => write!(f, " were busy with other orders"),
            left if left == count => write!(f, " left it to others"),
            _ => write!(f, " were busy with other orders, or left this one to others"),
        }
    }
}

fn spelled(count: usize) -> String {
    let words = ["no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];
    words.get(count).map_or_else(|| count.to_string(), |word| (*word).to_owned())
}

/// Asks some of the providers that could take the order now why they have not bid.
pub(super) async fn investigate(client: &Client, order: &VoidOrder) -> Result<Option<LostRace>> {
    let chain = client.chain();
    client.emit(Event::AskingReasons);
    let spec = terms::load(chain, order.id).await?.spec;
    let resources = Resources::from_word(spec.resources).unwrap_or_default();
    let fitting = find_fitting(chain, order, &unpack_ids(spec.providers), &resources).await?;
    let answers = ask_all(client, &fitting.providers, order, &resources).await;
    let had_rivals = answers.contains(&NoBid::PerhapsBusy) && had_rivals(chain, order).await?;
    let count = fitting.is_complete.then_some(fitting.providers.len());
    Ok(LostRace::from_answers(&answers, count, had_rivals))
}

/// Whether the provider of a direct order has no room for it now. It was chosen for its room, so others have taken that.
pub(super) async fn has_filled_up(client: &Client, order: &VoidOrder, provider: u32) -> Result<bool> {
    let chain = client.chain();
    let (terms, provider) = tokio::try_join!(terms::load(chain, order.id), Provider::load(chain, provider))?;
    let resources = Resources::from_word(terms.spec.resources).unwrap_or_default();
    let offer = offers::fetch([&provider], ANSWER_TIMEOUT).await.remove(&provider.id);
    Ok(offer.and_then(Result::ok).is_some_and(|offer| offer.missing_capacity(&resources).is_some()))
}

/// Providers whose bids the order book would take now.
struct Fitting {
    providers: Vec<Provider>,
    /// Whether the market has no others.
    is_complete: bool,
}

async fn find_fitting(
    chain: &Chain,
    order: &VoidOrder,
    listed: &[u32],
    resources: &Resources,
) -> Result<Fitting> {
    let mut ids = if order.words.flags & order_flags::ALLOW_LIST != 0 {
        listed.to_vec()
    } else {
        Vec::from_iter(1..=providers::count(chain).await?)
    };
    ids.shuffle(&mut rand::rng());
    let fits = |provider: &Provider| {
        let has_gpu = resources.gpus == 0 || provider.may_have_gpu(&resources.gpu_model);
        has_gpu && why_not_any(&order.words, listed, &provider.profile).is_none()
    };
    let started = Instant::now();
    let mut providers = Vec::new();
    while !ids.is_empty() && providers.len() < MAX_ASKED && started.elapsed() < SEARCH_TIME {
        let batch = ids.split_off(ids.len().saturating_sub(REGISTRY_BATCH));
        let mut read = Provider::load_many(chain, batch).await?;
        read.retain(fits);
        providers.append(&mut read);
    }
    let is_complete = ids.is_empty() && providers.len() <= MAX_ASKED;
    providers.truncate(MAX_ASKED);
    Ok(Fitting { providers, is_complete })
}

async fn ask_all(
    client: &Client,
    providers: &[Provider],
    order: &VoidOrder,
    resources: &Resources,
) -> Vec<NoBid> {
    let mut questions = FuturesUnordered::new();
    for provider in providers {
        questions.push(ask(client, provider, order, resources));
    }
    let mut deadline = Instant::now() + ANSWER_TIMEOUT;
    let mut answers = Vec::new();
    while let Ok(Some(answer)) = timeout_at(deadline, questions.next()).await {
        if matches!(answer, NoBid::Busy | NoBid::LeftToOthers) {
            deadline = deadline.min(Instant::now() + FURTHER_ANSWERS_TIMEOUT);
        }
        answers.push(answer);
    }
    answers
}

async fn ask(client: &Client, provider: &Provider, order: &VoidOrder, resources: &Resources) -> NoBid {
    let question = query_provider(provider, ANSWER_TIMEOUT, |api| async move {
        let api = if client.is_public_only() { api.public_only() } else { api };
        let no_bid = classify(&api.why_no_bid(OrderId(order.id)).await?);
        if no_bid != NoBid::PerhapsBusy {
            return Ok(no_bid);
        }
        // A gateway does not publish the room of its light nodes.
        if order.words.flags & order_flags::FIZZ != 0 {
            return Ok(NoBid::Other);
        }
        let offer = ProviderOffer::read(&api.provider().await?);
        let has_room =
            offer.missing_capacity(resources).is_none() || offer.is_held_by_bids(provider, resources);
        Ok(if has_room { NoBid::PerhapsBusy } else { NoBid::Other })
    });
    question.await.unwrap_or(NoBid::Other)
}

fn classify(answer: &BidAnswer) -> NoBid {
    match answer.decision {
        BidDecision::NoBid => {}
        // The order is void, so its bid or its decision came too late.
        BidDecision::Bid | BidDecision::Pending => return NoBid::PerhapsBusy,
        BidDecision::Unknown => return NoBid::Other,
    }
    let dimensions: Vec<&str> = answer.reasons.iter().map(|reason| reason.dimension.as_str()).collect();
    if dimensions.contains(&NoBidReason::BUSY) {
        NoBid::Busy
    } else if dimensions.contains(&NoBidReason::TURN) {
        NoBid::LeftToOthers
    } else if !dimensions.is_empty() && dimensions.iter().all(|dimension| SIGNS_OF_RACE.contains(dimension)) {
        NoBid::PerhapsBusy
    } else {
        NoBid::Other
    }
}

async fn had_rivals(chain: &Chain, order: &VoidOrder) -> Result<bool> {
    let neighbours = order.id.saturating_sub(NEIGHBOURS).max(1)..=order.id + NEIGHBOURS;
    let others = many_order_words(chain, neighbours.collect()).await?;
    Ok(others.iter().any(|(_, other)| is_rival(order, other)))
}

/// Whether another order has held room at providers while this one took bids.
fn is_rival(order: &VoidOrder, other: &OrderWords) -> bool {
    let window_blocks = order.words.close_block.saturating_sub(order.block);
    // Bids hold room until the match, which comes some blocks after the close.
    let earliest_close = order.block.saturating_sub(window_blocks / 2);
    let latest_close = order.words.close_block + window_blocks;
    // `occupancy` has a bit for each of an order's bids.
    let has_held_room = other.occupancy != 0 || other.order_state() == Some(OrderState::Matched);
    has_held_room && (earliest_close..=latest_close).contains(&other.close_block)
}
