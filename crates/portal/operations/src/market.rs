//! The market's providers and prices.

use iono_client::Result;
use iono_client::market::{Market, MarketQuery};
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
        let gpu = filter.gpu.as_deref().map(gpu_model).transpose()?;
        self.client.market(&MarketQuery { gpu, region: filter.region, ..MarketQuery::default() }).await
    }
}
