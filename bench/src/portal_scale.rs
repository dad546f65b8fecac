//! The portal's overview and market with a thousand providers and leases, against those with ten.

use std::io::Write as _;

use alloy::hex;
use anyhow::Result;
use iono_e2e::Iono;
use iono_e2e::portal::browse_with_key;
use iono_primitives::LeaseId;
use iono_testkit::MatchResults;
use serde::Deserialize;

use crate::figure::Figure;
use crate::quorum_market::QuorumMarket;
use crate::stats::{median, run_alternating};

const RUNS: usize = 5;
const SMALL: usize = 10;
const LARGE: usize = 1_000;
/// Orders that one transaction matches.
const BATCH_ORDERS: usize = 50;

/// What `portal/test/scale.mjs` saw, in seconds from the page's start.
#[derive(Deserialize)]
struct Times {
    shown: f64,
    complete: f64,
}

/// A market whose leases are all of one tenant.
struct Crowd {
    tenant: Iono,
    _market: QuorumMarket,
}

pub(crate) async fn measure() -> Result<Vec<Figure>> {
    let small = Crowd::of(SMALL).await?;
    let large = Crowd::of(LARGE).await?;
    let mut figures = Vec::new();
    for page in ["overview", "market"] {
        let (small_runs, large_runs) =
            run_alternating(RUNS, async || small.time(page).await, async || large.time(page).await).await?;
        figures.extend(describe(page, &small_runs, &large_runs));
    }
    Ok(figures)
}

fn describe(page: &str, small_runs: &[Times], large_runs: &[Times]) -> Vec<Figure> {
    let shown = |runs: &[Times]| runs.iter().map(|times| times.shown).collect::<Vec<_>>();
    let complete = |runs: &[Times]| runs.iter().map(|times| times.complete).collect::<Vec<_>>();
    let seconds = |key: &str, what: String, runs: &[f64]| {
        Figure::new(format!("portal_{page}_{key}_seconds"), what, median(runs), "s").runs(runs)
    };
    let ratio = median(&shown(large_runs)) / median(&shown(small_runs));
    vec![
        seconds("small", format!("the {page} shows, with 10 providers and leases"), &shown(small_runs)),
        seconds("large", format!("the {page} shows, with 1,000"), &shown(large_runs)),
        Figure::new(
            format!("portal_{page}_ratio"),
            format!("the {page} with 1,000 ÷ with 10"),
            ratio,
            "times",
        )
        .at_most(2.0),
        seconds("small_complete", format!("the {page} has its whole list, with 10"), &complete(small_runs)),
        seconds(
            "large_complete",
            format!("the {page} has its whole list, with 1,000"),
            &complete(large_runs),
        ),
    ]
}

impl Crowd {
    /// Registers `size` providers, and gives them as many active leases.
    async fn of(size: usize) -> Result<Self> {
        let market = QuorumMarket::open(1, size).await?;
        for first in (0..size).step_by(BATCH_ORDERS) {
            start_leases(&market, BATCH_ORDERS.min(size - first)).await?;
        }
        let net = &market.net;
        let tenant = Iono::new(net.dir().join("tenant"))?;
        let book = net.book_path().display().to_string();
        tenant.json(&["init", "--rpc", &net.anvil.url(), "--address-book", &book, "--token", "1"]).await?;
        let mut key_file = tempfile::NamedTempFile::new()?;
        key_file.write_all(hex::encode(market.tenant.to_bytes()).as_bytes())?;
        tenant
            .json(&["wallet", "import", "--private-key-file", &key_file.path().display().to_string()])
            .await?;
        Ok(Self { tenant, _market: market })
    }

    /// Each run has a new portal and a new browser.
    async fn time(&self, page: &str) -> Result<Times> {
        browse_with_key(&self.tenant, "1", "scale.mjs", &[page.to_owned()]).await
    }
}

async fn start_leases(market: &QuorumMarket, count: usize) -> Result<()> {
    let net = &market.net;
    let orders = market.orders(count, 1).await?;
    let results = MatchResults::honest(net.anvil.provider(), &net.book, &orders).await?;
    market.send(net.book.match_task_manager, market.batch(&results, 0).await?).await?;
    for order in orders {
        market.confirm(order, net.lease(LeaseId(order.0)).await?.provider).await?;
    }
    Ok(())
}
