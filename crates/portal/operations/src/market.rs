//! The market's providers and prices.

use iono_client::market::{Market, MarketQuery};
use iono_client::{Client, Result};
use iono_primitives::Region;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::gpus::gpu_model;
use crate::operations::Operations;

/// Which providers are listed.
#[derive(Debug, Default, Deserialize, JsonSchema)]
pub struct MarketFilter {
    /// Only providers with this GPU model, such as `h100`, or `any`.
    pub gpu: Option<String>,
    /// Only providers of this region.
    #[schemars(with = "Option<String>")]
    pub region: Option<Region>,
}

impl Operations {
    /// Providers, their free capacity, and prices.
    pub async fn market(&self, filter: MarketFilter) -> Result<Market> {
        filter.read(&self.client).await
    }
}

impl MarketFilter {
    /// The providers that pass this filter, with their free capacity and prices.
    pub async fn read(self, client: &Client) -> Result<Market> {
        let gpu = self.gpu.as_deref().map(gpu_model).transpose()?;
        client.market(&MarketQuery { gpu, region: self.region, ..MarketQuery::default() }).await
    }
}
