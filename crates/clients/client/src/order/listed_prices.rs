//! What the providers that may bid for an order say that it costs.

use rand::seq::SliceRandom as _;

use super::place::OrderOptions;
use crate::client::Client;
use crate::draft::OrderDraft;
use crate::error::Result;
use crate::event::Event;
use crate::manifest::Manifest;
use crate::market::eligibility::eligible_providers;
use crate::offers;
use crate::providers::Provider;

impl Client {
    /// The providers that may bid for an order and have room for it, each with its published price in dollars an hour;
    /// the cheapest first. In a large market a random sample is asked.
    pub async fn listed_prices(
        &self,
        manifest: &Manifest,
        options: &OrderOptions,
    ) -> Result<Vec<(u32, f64)>> {
        let mut deployment = manifest.parse()?;
        deployment.verified |= options.verified;
        let (tokens, all) = tokio::try_join!(self.tokens(), Provider::all(self.chain()))?;
        let (token, filter) = (self.default_token(), options.providers.clone());
        let draft = OrderDraft::new(&deployment, &tokens, token, &options.price, options.region, filter)?;
        let (mut eligible, _) = eligible_providers(&all, &draft);
        eligible.shuffle(&mut rand::rng());
        eligible.truncate(offers::MAX_ASKED);
        self.emit(Event::AskingPrices);
        let answers = offers::fetch(eligible, offers::ANSWER_TIMEOUT).await.into_iter();
        let priced = answers.filter_map(|(id, offer)| {
            let offer = offer.ok().filter(|offer| options.needs.are_met_by(&offer.hosting))?;
            Some((id, offer.estimate(&draft.plan.resources)?))
        });
        let mut prices: Vec<_> = priced.collect();
        prices.sort_by(|(_, one), (_, other)| one.total_cmp(other));
        Ok(prices)
    }
}
