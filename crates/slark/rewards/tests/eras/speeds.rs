//! What earns under the third rules of challenges, in the records of the real contracts.

use alloy_primitives::U256;
use iono_bindings::{IChallengeRules, IProviderRegistry, ISlarkRegistry};
use iono_primitives::Resources;
use iono_rewards::math;
use iono_testkit::{Devnet, SlarkQuorum};

use crate::market::{market, rules};
use crate::records::report;

/// The quorum of an era with the third rules.
pub(crate) async fn with_rules_3(net: &Devnet) -> SlarkQuorum<'_> {
    let era = ISlarkRegistry::new(net.book.slark_registry.unwrap(), net.anvil.provider())
        .currentEra()
        .call()
        .await
        .unwrap();
    let call = IChallengeRules::scheduleCall { version: 3, fromEra: era.to::<u32>() + 1 };
    net.send(&net.admin(), net.book.challenge_rules.unwrap(), call).await.unwrap();
    SlarkQuorum::of_one(net, &net.admin()).await.unwrap()
}

/// The last slot of an era is drawn unless an earlier one was.
async fn go_to_last_slot(net: &Devnet, quorum: &SlarkQuorum<'_>) {
    let era = quorum.slots.era(quorum.slots.at(net.anvil.now().await.unwrap()));
    net.anvil.set_time(quorum.slots.start(quorum.slots.first_of_era(era + 1) - 1)).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn twice_the_cores_at_half_the_speed_earn_no_more() {
    let (net, setups) = market(&[2_000; 5]).await;
    let (registry, at) = (net.book.provider_registry, net.book.challenge_rules.unwrap());
    let speed = async |index: usize, speed| {
        let call = IChallengeRules::registerSpeedCall { provider: U256::from(index + 1), speed };
        net.send(&setups[index].hot, at, call).await.unwrap();
    };
    let quorum = with_rules_3(&net).await;
    for (index, (cpu, registered)) in
        [(4_000, 9_000), (8_000, 4_500), (8_000, 4_500), (6_000, 0), (99, 1_000_000)].into_iter().enumerate()
    {
        let provider = U256::from(index + 1);
        let mut record =
            IProviderRegistry::new(registry, net.anvil.provider()).record(provider).call().await.unwrap();
        record.capacity = Resources { cpu, ..setups[index].capacity }.packed();
        net.send(&setups[index].owner, registry, IProviderRegistry::setRecordCall { provider, record })
            .await
            .unwrap();
        speed(index, registered).await;
    }
    report(&quorum, &[".."; 5]).await;
    // After its task is drawn, and before the report.
    speed(2, 9_000).await;
    report(&quorum, &["v..."; 5]).await;

    let (era, rules) = (quorum.reported().await.unwrap(), rules(&net).await);
    let records = [0, 1, 2, 3, 4].map(|index| &era.providers[index].record);
    assert_eq!(records.map(|record| record.capacity), [8_000, 8_000, 8_000, 2_000, 0]);
    assert_eq!(math::liveness(&rules, records[0]), math::liveness(&rules, records[1]));
}

/// As for a provider about which the operators never agree.
#[tokio::test(flavor = "multi_thread")]
async fn a_pass_expires() {
    let (net, _) = market(&[2_000; 2]).await;
    let quorum = with_rules_3(&net).await;
    report(&quorum, &["v."; 2]).await;
    for (later, hours) in [(["..", "v."], [2, 2]), ([".."; 2], [2, 2]), ([".."; 2], [0, 2])] {
        quorum.end_era().await.unwrap();
        quorum.close_reported().await.unwrap();
        report(&quorum, &later).await;
        let era = quorum.reported().await.unwrap();
        assert_eq!([0, 1].map(|index| era.providers[index].record.rewardedHours), hours);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn passes_earn_nothing_after_a_drawn_challenge_that_was_not_passed() {
    let (net, setups) = market(&[2_000; 2]).await;
    for (provider, setup) in (1..).map(U256::from).zip(&setups) {
        let call = IChallengeRules::registerSpeedCall { provider, speed: 4_500 };
        net.send(&setup.hot, net.book.challenge_rules.unwrap(), call).await.unwrap();
    }
    let quorum = with_rules_3(&net).await;
    go_to_last_slot(&net, &quorum).await;
    report(&quorum, &["v", "f"]).await;
    quorum.close_reported().await.unwrap();
    report(&quorum, &["vv"; 2]).await;
    let era = quorum.reported().await.unwrap();
    assert_eq!([0, 1].map(|index| era.providers[index].record.capacity), [16_000, 0]);
}

/// As for a provider that borrows hardware for the challenge that a higher speed brings.
#[tokio::test(flavor = "multi_thread")]
async fn an_announced_pass_earns_no_more_than_the_drawn_one() {
    let (net, setups) = market(&[2_000]).await;
    let speed = async |speed| {
        let call = IChallengeRules::registerSpeedCall { provider: U256::ONE, speed };
        net.send(&setups[0].hot, net.book.challenge_rules.unwrap(), call).await.unwrap();
    };
    speed(2_250).await;
    let quorum = with_rules_3(&net).await;
    go_to_last_slot(&net, &quorum).await;
    report(&quorum, &["v"]).await;
    speed(4_500).await;
    quorum.close_reported().await.unwrap();
    report(&quorum, &["vvvv"]).await;
    assert_eq!(quorum.reported().await.unwrap().providers[0].record.capacity, 8_000, "of 16,000 now");
}
