//! A node continues a large report, releases seized stake, and removes a silent operator.

use std::time::Duration;

use alloy::consensus::Transaction as _;
use alloy::primitives::{B256, U256};
use alloy::providers::Provider as _;
use alloy::providers::ext::AnvilApi as _;
use alloy::signers::local::PrivateKeySigner;
use alloy::sol_types::SolCall as _;
use iono_bindings::{
    IArbiter, IChallengeManager, ILeaseBook, IPenalties, ISlarkLicense, ISlarkRegistry, IStakingManager,
};
use iono_bls::SecretKey;
use iono_challenge::Outcome;
use iono_testkit::slark_quorum::result;
use iono_testkit::{ProviderSetup, SlarkQuorum, events};
use iono_time::DAY;

use crate::support::Market;

/// Blocks, as by default.
const FINALITY: u64 = 64;

#[tokio::test(flavor = "multi_thread")]
async fn a_node_finishes_what_anybody_may_send() {
    let market = Market::new().await;
    let (net, node) = (&market.net, market.node(1).await);
    let (book, chain, admin) = (&net.book, net.anvil.provider(), net.admin());
    let (registry, arbiter) = (book.slark_registry.unwrap(), book.arbiter.unwrap());
    // Operator 1 has the majority with a second license.
    let grant = ISlarkLicense::grantCall { to: node.owner.address(), tier: U256::ONE };
    net.send(&admin, book.slark_license.unwrap(), grant).await.unwrap();
    let offer = ISlarkRegistry::offerCall { license: U256::from(2), operator: U256::ONE };
    net.send(&node.owner, registry, offer).await.unwrap();
    let keys = [1, 2].map(|number| SecretKey::derive(&[number; 32]));
    net.slark_operator(&PrivateKeySigner::random(), &keys[1]).await.unwrap();
    let provider =
        net.provider(&ProviderSetup::new(net.anvil.key(1), net.anvil.key(2))).await.unwrap().into();
    let (bp, reporter) = (U256::from(100), net.anvil.key(5).address());
    let punish = IPenalties::punishCall { provider, bp, reporter, harms: vec![], evidence: String::new() };
    net.send(&admin, book.penalties.unwrap(), punish).await.unwrap();

    net.anvil.advance(15 * DAY).await.unwrap();
    let quorum = SlarkQuorum::begin(net, keys.into()).await.unwrap();
    let down: Vec<_> = (1..=900).map(|provider| result(provider, Outcome::Down)).collect();
    quorum.end_slot(&down).await.unwrap();
    let manager = book.challenge_manager.unwrap();
    let incomplete = events::last::<IChallengeManager::ReportIncomplete>(chain, manager, |_| true).await;
    let slot = incomplete.unwrap().event.slot;

    let head = chain.get_block_number().await.unwrap();
    let daemons = [node.start(None)];
    let leases = ILeaseBook::new(book.lease_book, chain);
    // The node waits for the turn of the silent operator first.
    let pass_a_minute = || market.clock.set(market.clock.now().unwrap() + 60).unwrap();
    let is_down = async || {
        // Downtime is recorded for three hours. At this pace they last three minutes.
        tokio::time::sleep(Duration::from_secs(1)).await;
        pass_a_minute();
        leases.wasDown(U256::from(900), slot).call().await.ok()?.then_some(())
    };
    market.until("the rest of the report", &daemons, is_down).await;
    let steps = events::all::<IChallengeManager::ReportContinued>(chain, manager).await.unwrap();
    assert!(
        steps.len() > 1 && steps[steps.len() - 1].block < head + FINALITY,
        "no step waits until the last is final"
    );
    let released = async || {
        pass_a_minute();
        events::all::<IArbiter::SeizureReleased>(chain, arbiter).await.ok()?.pop()
    };
    market.until("the release", &daemons, released).await;
    let left = async || {
        pass_a_minute();
        events::all::<ISlarkRegistry::OperatorLeft>(chain, registry).await.ok()?.pop()
    };
    assert_eq!(market.until("the lapse", &daemons, left).await.event.operator, U256::from(2));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_seizure_of_the_function_judge_is_released_by_that_judge() {
    let market = Market::new().await;
    let (net, node) = (&market.net, market.node(1).await);
    let (book, chain) = (&net.book, net.anvil.provider());
    let (arbiter, judge) = (book.arbiter.unwrap(), book.function_judge.unwrap());
    let provider =
        net.provider(&ProviderSetup::new(net.anvil.key(1), net.anvil.key(2))).await.unwrap().into();
    // As the judge does for a false reveal.
    let seize =
        IStakingManager::seizeCall { provider, tokens: U256::from(1_000), reason: B256::ZERO, marked: false };
    chain.anvil_set_balance(judge, U256::from(u64::MAX)).await.unwrap();
    chain.anvil_impersonate_account(judge).await.unwrap();
    let arbiter = IArbiter::new(arbiter, chain);
    let execute = arbiter.execute(book.staking_manager, seize.abi_encode().into()).from(judge);
    assert!(execute.send().await.unwrap().get_receipt().await.unwrap().status());
    let seized = events::last::<IArbiter::Seized>(chain, *arbiter.address(), |_| true).await.unwrap().event;
    let held = seized.releaseAt.to::<u64>() - net.anvil.now().await.unwrap();
    net.anvil.advance(held).await.unwrap();
    market.clock.set(net.anvil.now().await.unwrap()).unwrap();

    let daemons = [node.start(None)];
    let released = async || {
        market.clock.set(market.clock.now().unwrap() + 60).unwrap();
        events::all::<IArbiter::SeizureReleased>(chain, *arbiter.address()).await.ok()?.pop()
    };
    let release = market.until("the release", &daemons, released).await;
    assert_eq!(release.event.seizure, seized.seizure);
    assert_eq!(chain.get_transaction_by_hash(release.transaction).await.unwrap().unwrap().to(), Some(judge));
}
