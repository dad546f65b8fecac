//! What earns under the third rules of challenges, in the records of the real contracts.

use alloy::primitives::U256;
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

#[tokio::test(flavor = "multi_thread")]
async fn twice_the_cores_at_half_the_speed_earn_no_more() {
    let (net, setups) = market(&[2_000; 4]).await;
    let (registry, at) = (net.book.provider_registry, net.book.challenge_rules.unwrap());
    let speed = async |index: usize, speed| {
        let call = IChallengeRules::registerSpeedCall { provider: U256::from(index + 1), speed };
        net.send(&setups[index].hot, at, call).await.unwrap();
    };
    let quorum = with_rules_3(&net).await;
    for (index, (cores, registered)) in [(4, 9_000), (8, 4_500), (8, 4_500), (6, 0)].into_iter().enumerate() {
        let provider = U256::from(index + 1);
        let mut record =
            IProviderRegistry::new(registry, net.anvil.provider()).record(provider).call().await.unwrap();
        record.capacity = Resources { cpu: cores * 1_000, ..setups[index].capacity }.packed();
        net.send(&setups[index].owner, registry, IProviderRegistry::setRecordCall { provider, record })
            .await
            .unwrap();
        speed(index, registered).await;
    }
    report(&quorum, &[".."; 4]).await;
    // After its task is drawn, and before the report.
    speed(2, 9_000).await;
    report(&quorum, &["v..."; 4]).await;

    let (era, rules) = (quorum.reported().await.unwrap(), rules(&net).await);
    let records = [0, 1, 2, 3].map(|index| &era.providers[index].record);
    assert_eq!(records.map(|record| record.capacity), [8_000, 8_000, 8_000, 2_000]);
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
