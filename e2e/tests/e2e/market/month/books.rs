//! Reads the market's money, penalties and activity from the chain, without asking any daemon.

use std::fmt::Debug;

use alloy::primitives::Address;
use alloy::providers::Provider as _;
use alloy::rpc::types::Filter;
use alloy::sol_types::SolEvent;
use anyhow::{Context as _, Result, ensure};
use iono_bindings::IEraManager::{EraClosed, ProviderEraApplied};
use iono_bindings::IMatchTaskManager::OperatorPunished;
use iono_bindings::IOrderBook;
use iono_bindings::IProviderRegistry::{ProviderBarred, ProviderSuspended};
use iono_bindings::ISpendingKey::Renewed;
use iono_bindings::IStakingManager::StakeSlashed;
use iono_e2e::Network;
use iono_e2e::network::DOLLAR;
use iono_e2e::slark::Outcomes;
use iono_testkit::{balances, events};

use super::record::Activity;

/// Checks for each token that the escrow holds exactly what it owes.
pub(super) async fn check_escrow(network: &Network) -> Result<()> {
    for balances in balances::all(network.anvil.provider(), &network.book).await? {
        ensure!(balances.unaccounted() == 0, "the escrow does not hold what it owes: {balances:?}");
    }
    Ok(())
}

/// Checks that no order reserves money after all tenants have left.
pub(super) async fn check_nothing_is_reserved(network: &Network) -> Result<()> {
    let dollars = balances::read(network.anvil.provider(), &network.book, DOLLAR).await?;
    println!("the escrow at the end: {dollars:?}");
    ensure!(dollars.reserved == 0, "an order still reserves money: {dollars:?}");
    Ok(())
}

/// Every slash, bar, suspension and failed check, in words.
pub(super) async fn penalties(network: &Network) -> Result<Vec<String>> {
    let book = &network.book;
    let era_manager = book.era_manager.context("the market has no eras")?;
    let accused = Outcomes::read(network).await?.accused;
    let kinds = [
        describe(network, book.staking_manager, |_: &StakeSlashed| true).await?,
        describe(network, book.provider_registry, |_: &ProviderBarred| true).await?,
        describe(network, book.provider_registry, |event: &ProviderSuspended| event.suspended).await?,
        describe(network, book.match_task_manager, |_: &OperatorPunished| true).await?,
        describe(network, era_manager, |event: &ProviderEraApplied| !event.penalty.is_zero()).await?,
        accused
            .iter()
            .map(|id| format!("provider {id} has failed a challenge, or was found offline"))
            .collect(),
    ];
    Ok(kinds.concat())
}

async fn describe<E: SolEvent + Debug>(
    network: &Network,
    contract: Address,
    is_penalty: fn(&E) -> bool,
) -> Result<Vec<String>> {
    let all = events::all::<E>(network.anvil.provider(), contract).await?;
    let penalties = all.iter().filter(|mined| is_penalty(&mined.event));
    Ok(penalties.map(|mined| format!("{:?} in block {}", mined.event, mined.block)).collect())
}

pub(super) async fn activity(network: &Network) -> Result<Activity> {
    let chain = network.anvil.provider();
    let book = &network.book;
    // Each spending key is a contract of its own, so the filter names no address.
    let renewals = Filter::new().event_signature(Renewed::SIGNATURE_HASH).from_block(0);
    let era_manager = book.era_manager.context("the market has no eras")?;
    Ok(Activity {
        blocks: network.anvil.head().await?,
        orders: IOrderBook::new(book.order_book, chain).orderCount().call().await?.to(),
        matched_by_quorum: network.matched_by_quorum().await?,
        renewals: chain.get_logs(&renewals).await?.len() as u64,
        challenges: Outcomes::read(network).await?.challenges,
        eras_closed: events::all::<EraClosed>(chain, era_manager).await?.len() as u64,
    })
}
