//! A judge appointed by governance records downtime, and penalises and suspends a provider, through the arbiter.

use alloy::primitives::{B256, U256};
use alloy::sol_types::SolCall;
use iono_bindings::{
    IArbiter, IERC20, IEscrow, ILeaseBook, IOrderBook, IProviderRegistry, IStakingManager, ProfileWord,
    profile_flags,
};
use iono_primitives::Rate;
use iono_testkit::{Devnet, ProviderSetup};
use iono_time::HOUR;

use crate::person::{Person, quick_market};

fn spon(whole: u64) -> U256 {
    U256::from(whole) * U256::from(10).pow(U256::from(18))
}

fn downtime(hour: u64) -> ILeaseBook::recordDowntimeCall {
    ILeaseBook::recordDowntimeCall { hour: U256::from(hour), providers: vec![U256::from(1)] }
}

/// Sends the judge's call through the arbiter; returns the error, or an empty string.
async fn execute(devnet: &Devnet, target: alloy::primitives::Address, call: impl SolCall) -> String {
    let arbiter = devnet.book.arbiter.unwrap();
    let call = IArbiter::executeCall { target, call: call.abi_encode().into() };
    let done = devnet.send(&devnet.anvil.key(6), arbiter, call).await;
    done.err().map(|error| error.to_string()).unwrap_or_default()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_judge_refunds_punishes_and_suspends() {
    let devnet = quick_market().await;
    let owner = devnet.anvil.key(1);
    let hot = devnet.anvil.key(2);
    let judge = devnet.anvil.key(6);
    let provider = devnet.provider(&ProviderSetup::new(owner, hot.clone())).await.unwrap();
    let tenant = devnet.anvil.key(5);
    let wallet = devnet.wallet(&tenant, 100_000_000).await.unwrap();
    let rate = Rate::from_hourly("1").unwrap();
    let order = devnet.order(&tenant, wallet, rate).await.unwrap();
    devnet.bid(&hot, order, rate).await.unwrap();
    devnet.anvil.mine(3).await.unwrap();
    let book = &devnet.book;
    devnet.send(&tenant, book.order_book, IOrderBook::resolveCall { order: order.into() }).await.unwrap();
    devnet.send(&hot, book.lease_book, ILeaseBook::confirmCall { lease: order.into() }).await.unwrap();
    let start = devnet.lease(order.into()).await.unwrap().settled_to;

    let admin = Person::admin(&devnet);
    let address = judge.address().to_string();
    assert!(execute(&devnet, book.lease_book, downtime(start / HOUR)).await.contains("Arbiter_NotJudge"));
    let message = Person::funded(&devnet).fails(5, &["admin", "judge", "appoint", &address]);
    assert!(message.contains("is not allowed"), "{message}");
    assert!(admin.json(&["admin", "judge", "appoint", &address])["from"].as_u64() > Some(0));

    // The lease lasted an hour and its provider was down in both calendar hours that it touched.
    devnet.anvil.advance(2 * HOUR).await.unwrap();
    for hour in [start / HOUR, start / HOUR + 1] {
        assert_eq!(execute(&devnet, book.lease_book, downtime(hour)).await, "");
    }
    devnet.send(&hot, book.lease_book, ILeaseBook::settleCall { lease: order.into() }).await.unwrap();
    let escrow = IEscrow::new(book.escrow, devnet.anvil.provider());
    let free = escrow.balanceOf(wallet.into(), devnet.dollar_id().into()).call().await.unwrap();
    assert_eq!(free.to::<u64>(), 100_000_000 - 50_000, "the tenant paid the match alone");

    let stakes = IStakingManager::new(book.staking_manager, devnet.anvil.provider());
    let before = stakes.stakeOf(provider.into()).call().await.unwrap().own;
    let penalty = IStakingManager::penaliseCall {
        provider: provider.into(),
        tokens: spon(3),
        reason: B256::repeat_byte(1),
    };
    assert_eq!(execute(&devnet, book.staking_manager, penalty).await, "");
    let lost = before - stakes.stakeOf(provider.into()).call().await.unwrap().own;
    // A thousandth of a SPON in the pool has no owner and bears its part of the penalty.
    assert!(lost <= spon(3) && spon(3) - lost < U256::from(10).pow(U256::from(15)), "{lost}");
    let suspend = IProviderRegistry::setSuspendedCall { provider: provider.into(), suspended: true };
    assert_eq!(execute(&devnet, book.provider_registry, suspend).await, "");
    let registry = IProviderRegistry::new(book.provider_registry, devnet.anvil.provider());
    let profile = ProfileWord::read([registry.profile(provider.into()).call().await.unwrap()]);
    assert_eq!((profile.slashes, profile.flags & profile_flags::SUSPENDED), (0, profile_flags::SUSPENDED));
    let next = devnet.order(&tenant, wallet, rate).await.unwrap();
    assert!(devnet.bid(&hot, next, rate).await.unwrap_err().to_string().contains("suspended"));

    // Rewards are added to the stake over one era.
    let approve = IERC20::approveCall { spender: book.staking_manager, amount: spon(50) };
    devnet.send(&devnet.admin(), book.spon, approve).await.unwrap();
    let reward = IStakingManager::addRewardCall { provider: provider.into(), tokens: spon(50) };
    devnet.send(&devnet.admin(), book.staking_manager, reward).await.unwrap();
    let early = stakes.stakeOf(provider.into()).call().await.unwrap().own;
    devnet.anvil.advance(24 * HOUR).await.unwrap();
    devnet.anvil.mine(1).await.unwrap();
    let gained = stakes.stakeOf(provider.into()).call().await.unwrap().own - early;
    assert!(gained > spon(49) && gained <= spon(50), "{gained}");

    assert!(admin.json(&["admin", "judge", "dismiss", &address])["from"].is_null());
    assert!(admin.run(&["admin", "judge", "show", &address]).stdout.contains("is no judge"));
    assert!(execute(&devnet, book.lease_book, downtime(start / HOUR)).await.contains("Arbiter_NotJudge"));
}
