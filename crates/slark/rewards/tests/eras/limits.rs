//! What earns nothing, and what is not lost, in the records of the real contracts.

use alloy_primitives::U256;
use iono_bindings::{Harm, IArbiter, ILeaseBook, IPenalties, IProviderRegistry, IRewardRules};
use iono_primitives::Resources;
use iono_rewards::math::{self, SPON};
use iono_testkit::{SlarkQuorum, events};
use iono_time::DAY;

use crate::market::{market, rules};
use crate::records::report;

/// Each has a single unit, which is leased during the challenge: for next to nothing, a little, and a usual price.
#[tokio::test(flavor = "multi_thread")]
async fn leased_capacity_earns_at_most_its_fees() {
    let (net, setups) = market(&[1_000; 3]).await;
    let (quorum, registry) =
        (SlarkQuorum::of_one(&net, &net.admin()).await.unwrap(), net.book.provider_registry);
    let mut leases = Vec::new();
    for ((provider, setup), price) in (1..).map(U256::from).zip(&setups).zip(["0.0000001", "0.01", "1"]) {
        let mut record =
            IProviderRegistry::new(registry, net.anvil.provider()).record(provider).call().await.unwrap();
        record.capacity = Resources { cpu: 1_000, memory: 4_096, storage: 65_536, ..setup.capacity }.packed();
        net.send(&setup.owner, registry, IProviderRegistry::setRecordCall { provider, record })
            .await
            .unwrap();
        leases.push(net.rent(&setup.owner, &setup.hot, price, 12).await.unwrap().into());
    }
    report(&quorum, &[".v..."; 3]).await;
    net.send(&net.admin(), net.book.lease_book, ILeaseBook::settleManyCall { leases }).await.unwrap();
    report(&quorum, &["."; 3]).await;

    let (era, rules) = (quorum.reported().await.unwrap(), rules(&net).await);
    let [invented, cheap, honest] = [0, 1, 2].map(|index| &era.providers[index].record);
    assert_eq!((invented.capacity, honest.capacity), (0, 1_000));
    let earned = math::liveness(&rules, cheap) + math::bonus(&rules, cheap);
    assert!(cheap.fees * 99 / 100 < earned && earned <= cheap.fees, "{earned} for {cheap:?}");
}

/// Only what was leased when the slot began was not tested. A lease that is over but not closed still holds its unit.
#[tokio::test(flavor = "multi_thread")]
async fn leases_before_and_after_the_start_of_the_slot_take_no_rewards_away() {
    let (net, setups) = market(&[2_000; 3]).await;
    let (quorum, tenant) = (SlarkQuorum::of_one(&net, &net.admin()).await.unwrap(), net.anvil.key(4));
    let rent =
        async |index: usize| net.rent(&tenant, &setups[index].hot, "0.000001", 1).await.unwrap().into();
    let close =
        async |lease| net.send(&tenant, net.book.lease_book, ILeaseBook::closeCall { lease }).await.unwrap();
    let unclosed = rent(2).await;
    report(&quorum, &["."; 3]).await;
    close(rent(0).await).await;
    report(&quorum, &["."; 3]).await;
    rent(1).await;
    close(unclosed).await;
    report(&quorum, &["v."; 3]).await;
    let era = quorum.reported().await.unwrap();
    assert_eq!([0, 1, 2].map(|index| era.providers[index].record.capacity), [16_000, 16_000, 15_000]);
}

#[tokio::test(flavor = "multi_thread")]
async fn sp50_an_outdated_provider_earns_nothing_and_pays_for_an_outage() {
    let (net, setups) = market(&[1_000; 3]).await;
    let at = net.book.reward_rules.unwrap();
    net.send(&net.admin(), at, IRewardRules::setMinVersionCall { version: 3 }).await.unwrap();
    for (provider, version) in [(1, 3), (2, 2)] {
        let call = IProviderRegistry::announceVersionCall { provider: U256::from(provider), version };
        net.send(&setups[provider - 1].hot, net.book.provider_registry, call).await.unwrap();
    }
    net.anvil.advance(12 * DAY).await.unwrap();
    let quorum = SlarkQuorum::of_one(&net, &net.admin()).await.unwrap();
    for expected in [[(1, 0); 3], [(2, 0), (0, 1), (0, 1)]] {
        report(&quorum, &["v."; 3]).await;
        quorum.end_era().await.unwrap();
        let era = quorum.close_reported().await.unwrap();
        let found: Vec<_> =
            era.providers.iter().map(|one| (one.record.rewardedHours, one.record.outages)).collect();
        assert_eq!(found, expected);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_harms_of_an_expired_record_are_carried_over() {
    let (net, setups) = market(&[1_000]).await;
    let quorum = SlarkQuorum::of_one(&net, &net.admin()).await.unwrap();
    net.rent(&net.anvil.key(4), &setups[0].hot, "1", 12).await.unwrap();
    report(&quorum, &["vfff"]).await;
    quorum.end_era().await.unwrap();
    quorum.close_only(&quorum.reported().await.unwrap()).await.unwrap();
    let mut seized = Vec::new();
    for _ in 0..4 {
        report(&quorum, &["v"]).await;
        net.anvil.advance(DAY).await.unwrap();
        seized.push(quorum.close_reported().await.unwrap().providers[0].record.seized);
    }
    assert_eq!(seized, [0, 100 * SPON, 0, 0]);
    let (chain, book) = (net.anvil.provider(), &net.book);
    let seizure =
        events::all::<IArbiter::Seized>(chain, book.arbiter.unwrap()).await.unwrap()[0].event.seizure;
    let filed =
        events::last::<IPenalties::ClaimsFiled>(chain, book.penalties.unwrap(), |e| e.seizure == seizure);
    assert_eq!(filed.await.unwrap().event.harms, [Harm { lease: 1, secs: 2 * 3_600 }]);
}
