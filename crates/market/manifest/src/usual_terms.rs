//! The terms of an order for a file that describes only services: any provider, and a highest price by size.

use iono_primitives::{Attributes, Rate, Region, Resources};

use crate::deployment::{Deployment, DeploymentService, Format, Mode};
use crate::price::{DEFAULT_DENOMINATION, Price};

// Millionths of a dollar an hour, about three times the prices that providers are shipped with. The lease costs the
// winning bid, so this is only a ceiling.
const MICRODOLLARS_PER_CORE: u128 = 30_000;
const MICRODOLLARS_PER_MEMORY_GIB: u128 = 6_000;
const MICRODOLLARS_PER_DISK_GIB: u128 = 500;
const MICRODOLLARS_PER_GPU: u128 = 3_000_000;
/// Millionths of a dollar that the default price allows for a provider's gas, which providers spread over the ordered
/// time. This is about three times the gas of a lease at 1 gwei.
const GAS_MICRODOLLARS: u128 = 1_200_000;
/// Millionths of a dollar that the default price allows for gas on a light node. The provider that bids for the light
/// node, its gateway, pays twice the gas of a usual lease. It has to cover that from its share of the price, such as a
/// fifth, which makes the factor ten.
const LIGHT_NODE_GAS_MICRODOLLARS: u128 = 10 * GAS_MICRODOLLARS;
/// Duration in seconds of an order that names none: a day.
const USUAL_SECONDS: u32 = 86_400;
/// Units of a rate, which counts in 1e-18 dollars, in one millionth of a dollar.
const RATE_UNITS_PER_MICRODOLLAR: u128 = 1_000_000_000_000;

/// Checks the services together, and adds the terms.
pub(crate) fn deployment(
    mut services: Vec<DeploymentService>,
    endpoints: Vec<String>,
) -> Result<Deployment, String> {
    services.sort_by(|a, b| a.service.name.cmp(&b.service.name));
    let mut deployment = Deployment {
        format: Format::Icl10,
        name: None,
        mode: Mode::Provider,
        duration: None,
        region: Region::ANY,
        strict_region: false,
        verified: false,
        trust_tier: 0,
        attributes: Attributes::default(),
        providers: Vec::new(),
        endpoints,
        services,
        price: Price {
            denomination: DEFAULT_DENOMINATION.to_owned(),
            rate: Rate(0),
            conversion: "the file names no price, so its size sets the limit; --max-rate sets another"
                .to_owned(),
        },
        unavailable: Vec::new(),
        warnings: Vec::new(),
    };
    deployment.check_manifest()?;
    deployment.resources()?;
    deployment.limit_price_by_size(None);
    Ok(deployment)
}

impl Deployment {
    /// Sets the highest price of a file that names none, for its mode and for an order of so many seconds.
    pub fn limit_price_by_size(&mut self, seconds: Option<u32>) {
        let gas = if self.mode == Mode::Fizz { LIGHT_NODE_GAS_MICRODOLLARS } else { GAS_MICRODOLLARS };
        let seconds = u128::from(seconds.unwrap_or(USUAL_SECONDS).max(1));
        let hourly = hourly_rent_microdollars(&self.order().resources) + (gas * 3_600).div_ceil(seconds);
        self.price.rate = Rate((hourly * RATE_UNITS_PER_MICRODOLLAR).div_ceil(3_600));
    }
}

fn hourly_rent_microdollars(resources: &Resources) -> u128 {
    u128::from(resources.cpu) * MICRODOLLARS_PER_CORE / 1_000
        + u128::from(resources.memory) * MICRODOLLARS_PER_MEMORY_GIB / 1_024
        + u128::from(resources.storage) * MICRODOLLARS_PER_DISK_GIB / 1_024
        + u128::from(resources.gpus) * MICRODOLLARS_PER_GPU
}
