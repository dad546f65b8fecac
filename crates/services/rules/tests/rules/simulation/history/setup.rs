//! The market and the service with which a history begins.

use std::collections::BTreeMap;
use std::time::Duration;

use iono_primitives::ProviderId;
use iono_service_rules::{Memory, Problem, Settings, Times, Version};
use iono_time::HOUR;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::{History, Plot};
use crate::simulation::chain;
use crate::simulation::chain::{Chain, Key, MAX_HOURLY_PRICE};
use crate::simulation::faults::Fault;
use crate::simulation::market::{Conduct, Image, Seller};
use crate::simulation::watch::Watch;
use crate::simulation::world::{Outages, START, Tally, World};

/// A daily limit or a balance that no history uses up.
pub(super) const AMPLE_MONEY: u128 = 10_000_000_000;
/// Ether that no history uses up, in extensions.
pub(super) const AMPLE_TRANSACTIONS: u64 = 100_000;

impl History {
    pub(in crate::simulation) fn new(seed: u64, is_traced: bool) -> Self {
        let mut rng = StdRng::seed_from_u64(seed);
        let plot = match rng.random_range(0..100) {
            0 => Plot::TightLimit,
            1..20 => Plot::Harmless(*Fault::HARMLESS.choose(&mut rng).expect("there are harmless faults")),
            _ => Plot::Chaos,
        };
        let settings = settings(plot, &mut rng);
        let has_bad_image = plot == Plot::Chaos && rng.random_ratio(1, 10);
        let image = if has_bad_image { bad_image(&mut rng) } else { good_image(&settings, &mut rng) };
        let daily_limit = if plot == Plot::TightLimit { tight_limit(&settings) } else { AMPLE_MONEY };
        let asks_providers = rng.random_bool(0.5);
        let world = World {
            now: START,
            images: vec![image],
            sellers: sellers(plot, &mut rng),
            chain: Chain::new(Key::new(daily_limit, AMPLE_MONEY, AMPLE_TRANSACTIONS)),
            outages: Outages::default(),
            load: rng.random_range(0..=1) * rng.random_range(0..=12),
            receipts: BTreeMap::new(),
            tally: Tally::new(),
            has_only_updates: matches!(plot, Plot::Harmless(Fault::GoodUpdate | Fault::UpdateNeverStarts)),
            is_traced,
            settings,
            rng,
        };
        Self {
            world,
            plot,
            controllers: Vec::new(),
            runs: 0,
            asks_providers,
            saved_memory: Memory::default(),
            restart_at: None,
            mend_at: None,
            status: None,
            status_version: Version(0),
            eventful_until: u64::MAX,
            min_healthy: 0,
            watch: Watch::new(seed),
        }
    }
}

fn settings(plot: Plot, rng: &mut StdRng) -> Settings {
    let has_volumes = plot != Plot::TightLimit && rng.random_ratio(1, 4);
    let (min_replicas, extra_replicas) = match plot {
        _ if has_volumes => (1, 0),
        Plot::TightLimit => (rng.random_range(1..=3), 4),
        Plot::Harmless(_) => (rng.random_range(1..=3), rng.random_range(0..=2)),
        Plot::Chaos => (rng.random_range(0..=3), rng.random_range(0..=2)),
    };
    // Most histories have short leases, so that extensions meet their faults.
    let has_default_lease = plot == Plot::TightLimit || rng.random_ratio(1, 10);
    let times = if has_default_lease {
        Times::default()
    } else {
        Times { lease: Duration::from_hours(1), ..Times::default() }
    };
    Settings {
        wanted: Version(0),
        fallback: None,
        attempt: 0,
        min_replicas,
        max_replicas: (min_replicas + extra_replicas).max(1),
        surge: if rng.random_ratio(1, 4) { 2 } else { 1 },
        requests_per_replica: 4,
        has_volumes,
        times,
    }
}

/// What the least number of replicas needs at the highest price, and one more order.
fn tight_limit(settings: &Settings) -> u128 {
    let lease_secs = settings.times.lease.as_secs();
    let replica = chain::rent(MAX_HOURLY_PRICE, 25 * HOUR) + chain::order_reserve(lease_secs);
    u128::from(settings.min_replicas) * replica + chain::order_reserve(lease_secs)
}

/// Some markets have too few providers for the replicas, and some more than an order can list.
fn sellers(plot: Plot, rng: &mut StdRng) -> Vec<Seller> {
    let sizes: &[u8] = if plot == Plot::Chaos { &[1, 2, 3, 4, 4, 6, 12, 24] } else { &[4, 8, 24] };
    let count = *sizes.choose(rng).expect("there are sizes");
    let seller = |id: u8| Seller {
        id: ProviderId(id.into()),
        owner: rng.random_range(0..count),
        region: rng.random_range(0..3),
        hourly_price: rng.random_range(MAX_HOURLY_PRICE / 2..=MAX_HOURLY_PRICE),
        conduct: Conduct::Honest,
        honest_at: 0,
    };
    (0..count).map(seller).collect()
}

/// With volumes, a version that takes minutes to start needs a longer grace time than the usual one.
pub(super) fn good_image(settings: &Settings, rng: &mut StdRng) -> Image {
    let times: &[u64] = if settings.has_volumes { &[2, 10, 20] } else { &[2, 10, 40, 300] };
    Image::Good { start_secs: *times.choose(rng).expect("there are times") }
}

pub(super) fn bad_image(rng: &mut StdRng) -> Image {
    let problems = [Problem::NoAnswer, Problem::ImageUnavailable, Problem::Crashes, Problem::Refused];
    Image::NeverStarts(*problems.choose(rng).expect("there are problems"))
}
