//! Decides whether an order's private images are uploaded from this machine. If no provider that may bid takes uploads,
//! the manifest names such an image as it is, since the provider's owner may have put it there.

use iono_error::Result;
use iono_reader::providers::Provider;
use rand::seq::SliceRandom as _;

use super::place::OrderOptions;
use crate::client::Client;
use crate::draft::{OrderDraft, ProviderFilter};
use crate::image_fit::ImageNeeds;
use crate::manifest::Manifest;
use crate::market::eligibility::eligible_providers;
use crate::offers;

impl Client {
    /// Whether all providers that may bid for an order, and answer, refuse uploaded images. In a large market a sample
    /// is asked.
    pub async fn bidders_refuse_uploads(&self, manifest: &Manifest, options: &OrderOptions) -> Result<bool> {
        let mut deployment = manifest.parse()?;
        deployment.verified |= options.verified;
        let filter = match &options.providers {
            ProviderFilter::Anyone => ProviderFilter::from_names(self.chain(), &deployment.providers).await?,
            listed => listed.clone(),
        };
        let tokens = self.tokens_at_feed_prices().await?;
        let token = self.default_token();
        let draft = OrderDraft::new(&deployment, &tokens, token, &options.price, options.region, filter)?;
        let all = Provider::all(self.chain()).await?;
        let (mut eligible, _) = eligible_providers(&all, &draft);
        eligible.shuffle(&mut rand::rng());
        eligible.truncate(offers::MAX_ASKED);

        let answers = offers::fetch(eligible, offers::ANSWER_TIMEOUT).await;
        let refusing = ImageNeeds::of_any_upload().left_out(&answers, deployment.mode).0.len();
        Ok(refusing > 0 && refusing == answers.values().flatten().count())
    }
}
