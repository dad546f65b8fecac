//! Twenty tenants order at once, again and again, from twenty providers that have room for one lease each.

#![allow(clippy::print_stdout)]

use std::collections::BTreeMap;
use std::time::Instant;

use alloy::primitives::U256;
use futures::future::join_all;
use iono_bindings::ILeaseBook::{LeaseClosed, LeaseConfirmed};
use iono_bindings::IOrderBook::OrderForfeited;
use iono_bindings::{IEscrow, IOrderBook};
use iono_client::keeper::{LeaseKeeper, Workload};
use iono_client::{Client, ErrorKind, Manifest, OrderOptions, PrivateKeySigner};
use iono_e2e::network::DOLLAR;
use iono_e2e::{Network, ProviderPlan, TestProvider, hello, http};
use iono_primitives::{CloseReason, LeaseId, OrderId, OrderState, WalletId};
use iono_testkit::{TENANT_DEPOSIT, balances, events};

const PROVIDERS: u32 = 20;
const TENANTS: usize = 20;
const BURSTS: usize = 10;
const ETHER: u128 = 10_u128.pow(18);
/// Twenty providers on two cores cannot follow a block a second.
const BLOCK_SECONDS: u64 = 2;

struct Tenant {
    client: Client,
    wallet: WalletId,
}

impl Tenant {
    async fn funded(network: &Network) -> anyhow::Result<Self> {
        let key = PrivateKeySigner::random();
        network.anvil.fund(key.address(), ETHER).await?;
        let wallet = network.wallet(&key, TENANT_DEPOSIT).await?;
        let builder = Client::builder([network.anvil.url().parse()?], network.book.clone());
        Ok(Self { client: builder.signer(key).token(DOLLAR.to_string()).connect().await?, wallet })
    }

    /// Returns the lease once its URL has answered, or `None` if the client has given up for lack of a provider.
    async fn rent(&self, network: &Network, nonce: &str) -> Option<u64> {
        let manifest = Manifest::from_file(hello::manifest(network.dir(), nonce, 1).unwrap()).unwrap();
        match LeaseKeeper::new(&self.client).rent(Workload::new(manifest, OrderOptions::default())).await {
            Ok(deployed) => {
                assert!(http::answers(&deployed.urls[0], nonce).await, "{nonce}");
                Some(deployed.lease)
            }
            Err(failure) if failure.kind == ErrorKind::NoMatch => None,
            Err(failure) => panic!("{nonce}: {failure}"),
        }
    }
}

/// Each has room for one container of `examples/hello.yaml`, at a price of its own.
async fn start_providers(network: &mut Network) -> Vec<TestProvider> {
    let mut providers = Vec::new();
    for number in 1..=PROVIDERS {
        let price = 0.01 + 0.001 * f64::from(number);
        let plan = ProviderPlan { cpu: "0.25".to_owned(), price, ..ProviderPlan::new(&format!("p{number}")) };
        providers.push(network.provider(plan).await.unwrap());
    }
    for provider in &mut providers {
        provider.run().await.unwrap();
    }
    providers
}

/// All order at once, and keep their leases until the last one is served. Returns the number of leases.
async fn burst(network: &Network, tenants: &[Tenant], number: usize) -> usize {
    let started = Instant::now();
    let rent =
        async |tenant: &Tenant| tenant.rent(network, &format!("burst-{number}-{}", tenant.wallet)).await;
    let leases = join_all(tenants.iter().map(rent)).await;
    let served = leases.iter().flatten().count();
    println!("burst {number}: {served} of {TENANTS} served within {:.0?}", started.elapsed());
    let close = async |(tenant, lease): (&Tenant, Option<u64>)| {
        if let Some(lease) = lease {
            tenant.client.lease(lease).close().await.unwrap();
        }
    };
    join_all(tenants.iter().zip(leases).map(close)).await;
    served
}

/// Recomputes from the orders' terms and the blocks' times what each escrow account has paid. Every order must have ended, and
/// every lease must have run until its tenant closed it.
async fn costs_by_wallet(network: &Network) -> BTreeMap<u64, U256> {
    let chain = network.anvil.provider();
    let book = &network.book;
    let confirmations = events::all::<LeaseConfirmed>(chain, book.lease_book).await.unwrap();
    let forfeits = events::all::<OrderForfeited>(chain, book.order_book).await.unwrap();
    let orders: u64 = IOrderBook::new(book.order_book, chain).orderCount().call().await.unwrap().to();
    let mut costs = BTreeMap::<u64, U256>::new();
    let mut bids = 0;
    for id in 1..=orders {
        let order = network.order_words(OrderId(id)).await.unwrap();
        bids += order.occupancy.count_ones();
        let cost = match order.order_state() {
            Some(OrderState::Matched) => {
                let lease = network.lease(LeaseId(id)).await.unwrap();
                assert_eq!(lease.close_reason(), Some(CloseReason::TenantClosed), "lease {id}");
                let confirmation = confirmations.iter().find(|found| found.event.lease == id).unwrap();
                let seconds = lease.stopped_at - confirmation.event.start.to::<u64>();
                order.paid_match_fee()
                    + lease.rate().extension_cost(0, seconds, lease.decimals, lease.payer_fee)
            }
            Some(OrderState::Void | OrderState::Cancelled) => {
                let forfeit = forfeits.iter().find(|found| found.event.order == id);
                forfeit.map_or(U256::ZERO, |found| found.event.amount)
            }
            state => panic!("order {id} is {state:?}"),
        };
        *costs.entry(order.wallet).or_default() += cost;
    }
    println!("{orders} orders on the chain drew {bids} bids");
    costs
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes many minutes; `make soak PARTS=bursts` runs it"]
async fn every_order_of_a_crowd_is_served_or_refunded() {
    let mut network = Network::start().await.unwrap();
    hello::build(network.engine).await.unwrap();
    let mut tenants = Vec::new();
    for _ in 0..TENANTS {
        tenants.push(network.setting_up(Box::pin(Tenant::funded(&network))).await.unwrap());
    }
    let _providers = start_providers(&mut network).await;
    let _matchmaker = network.matchmaker("matchmaker").await.unwrap();
    network.anvil.mine_every(BLOCK_SECONDS).await.unwrap();

    let mut served = 0;
    for number in 1..=BURSTS {
        served += burst(&network, &tenants, number).await;
    }
    let wanted = TENANTS * BURSTS;
    println!("{served} of {wanted} served");
    // Refunds alone would also add up.
    assert!(served >= wanted * 9 / 10);

    let chain = network.anvil.provider();
    let closes = events::all::<LeaseClosed>(chain, network.book.lease_book).await.unwrap();
    assert_eq!(closes.len(), served, "no tenant pays for a lease that it did not get");
    let costs = costs_by_wallet(&network).await;
    let escrow = IEscrow::new(network.book.escrow, chain);
    for Tenant { wallet, .. } in &tenants {
        let free = escrow.balanceOf(U256::from(wallet.0), U256::from(DOLLAR)).call().await.unwrap();
        assert_eq!(free + costs[&wallet.0], U256::from(TENANT_DEPOSIT), "escrow account {wallet}");
    }
    let dollars = balances::read(chain, &network.book, DOLLAR).await.unwrap();
    assert_eq!(dollars.reserved, 0);
    assert_eq!(dollars.unaccounted(), 0, "{dollars:?}");
}
