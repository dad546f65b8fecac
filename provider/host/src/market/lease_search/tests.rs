use alloy::sol_types::SolCall as _;
use iono_bindings::IProviderRegistry::firstBlockOfCall;
use iono_chain::{ChainConfig, Rpc};
use iono_primitives::Rate;
use iono_telemetry::Health;
use iono_testkit::{Devnet, Fault, PublicRpc, TestMarket};

use super::*;

const FIRST: ProviderId = ProviderId(1);
const MILLION: u64 = 1_000_000;

/// A market with two providers, behind an endpoint that counts requests.
async fn market() -> (TestMarket, PublicRpc) {
    let market = TestMarket::open(Devnet::start().await.unwrap(), 2).await.unwrap();
    let endpoint = PublicRpc::to(&market.net.anvil.url()).await.unwrap();
    (market, endpoint)
}

async fn rent(market: &TestMarket, provider_index: usize) -> LeaseId {
    market.net.rent(&market.tenant, &market.providers[provider_index].hot, "0.1", 1).await.unwrap()
}

fn reader(market: &TestMarket, endpoint: &PublicRpc) -> ChainReader {
    let config = ChainConfig::new(endpoint.url().parse().unwrap(), market.net.book_path());
    let rpc = Rpc::for_command(&config, market.net.book.chain_id, Health::default().check("rpc")).unwrap();
    ChainReader::new(&rpc, market.net.book.clone())
}

async fn leases_of(provider: ProviderId, reader: &ChainReader) -> Vec<LeaseId> {
    let mut search = LeaseSearch::begin(reader, provider).await.unwrap();
    search.finish(reader).await.unwrap().iter().map(|(lease, _)| *lease).collect()
}

#[tokio::test]
async fn a_new_provider_skips_a_million_orders_without_any_logs() {
    let (mut market, endpoint) = market().await;
    market.net.skip_orders(MILLION).await.unwrap();
    market.net.order(&market.tenant, market.wallet, Rate::from_hourly("0.1").unwrap()).await.unwrap();
    market.net.anvil.mine(MAX_BID_BLOCKS + 10).await.unwrap();
    market.add_provider().await.unwrap();
    let own = rent(&market, 2).await;
    endpoint.misbehave(&[Fault::NoLogs]);

    assert_eq!(leases_of(ProviderId(3), &reader(&market, &endpoint)).await, [own]);
    assert!(endpoint.request_count() <= 10, "{} requests", endpoint.request_count());
}

#[tokio::test]
async fn an_old_provider_finds_its_leases_among_a_million_by_the_logs() {
    let (market, endpoint) = market().await;
    let early = rent(&market, 0).await;
    market.net.skip_orders(MILLION).await.unwrap();
    rent(&market, 1).await;
    let late = rent(&market, 0).await;

    assert_eq!(leases_of(FIRST, &reader(&market, &endpoint)).await, [early, late]);
    assert!(endpoint.request_count() <= 15, "{} requests", endpoint.request_count());
}

#[tokio::test]
async fn no_fault_of_an_endpoint_and_no_older_market_hides_a_lease() {
    let (market, endpoint) = market().await;
    let early = rent(&market, 0).await;
    market.net.skip_orders(3 * LEASES_PER_REQUEST).await.unwrap();
    let late = rent(&market, 0).await;
    for fault in [
        Fault::NoLogs,
        Fault::NoLogsOf(market.net.book.lease_book),
        Fault::ShortRanges(1),
        Fault::NoFunction(firstBlockOfCall::SELECTOR),
    ] {
        endpoint.misbehave(&[fault]);
        assert_eq!(leases_of(FIRST, &reader(&market, &endpoint)).await, [early, late], "{fault:?}");
    }

    // Ended leases take no capacity, so only the missing proposal tells that logs are missing.
    for lease in [early, late] {
        market.net.close_lease(&market.tenant, lease).await.unwrap();
    }
    endpoint.misbehave(&[Fault::NoLogs]);
    assert_eq!(leases_of(FIRST, &reader(&market, &endpoint)).await, [early, late]);
}

#[tokio::test]
async fn a_search_continues_at_a_later_block_after_an_error() {
    let (market, endpoint) = market().await;
    let lease = rent(&market, 0).await;
    let reader = reader(&market, &endpoint);
    let mut search = LeaseSearch::begin(&reader, FIRST).await.unwrap();
    endpoint.misbehave(&[Fault::FailingReads]);
    assert!(search.finish(&reader).await.is_err());

    endpoint.misbehave(&[]);
    market.net.close_lease(&market.tenant, lease).await.unwrap();
    let found = search.finish(&reader).await.unwrap();
    assert_eq!(found, [(lease, market.net.lease(lease).await.unwrap())]);
}
