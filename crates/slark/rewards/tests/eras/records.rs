//! The records that follow from the logs of the real contracts.

use std::time::Duration;

use alloy_primitives::U256;
use iono_bindings::enums::close_reason;
use iono_bindings::{
    Harm, IERC20, ILeaseBook, IPaymentTokens, IProviderRegistry, IRewardRules, ISlarkLicense, ISlarkRegistry,
};
use iono_challenge::Outcome;
use iono_primitives::{Attributes, Rate, Resources};
use iono_rewards::math::SPON;
use iono_testkit::SlarkQuorum;
use iono_testkit::slark_quorum::result;
use iono_time::{DAY, Timestamp, days};

use crate::market::market;

/// Reports slots with a letter for each provider: `v`erified, `f`ailed, `d`own, or `.` for no result.
pub(crate) async fn report(quorum: &SlarkQuorum<'_>, histories: &[&str]) {
    for slot in 0..histories[0].len() {
        let results = (1..).zip(histories).filter_map(|(provider, history)| match history.as_bytes()[slot] {
            b'v' => Some(result(provider, Outcome::Verified)),
            b'f' => Some(result(provider, Outcome::Failed)),
            b'd' => Some(result(provider, Outcome::Down)),
            _ => None,
        });
        quorum.end_slot(&results.collect::<Vec<_>>()).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sp49_sp50_sp51_hours_outages_and_harms() {
    // Ten slots; whether it has a lease; rewarded hours, uptime, outages, hours offline with leases.
    let table = [
        ("v.........", false, (9, 10_000, 0, 0)),
        ("..........", false, (0, 10_000, 0, 0)), // never proven
        ("v..d......", false, (7, 9_000, 0, 0)),  // the hour and the one after it earn nothing
        ("v.dd..v...", false, (4, 6_000, 1, 0)),  // more than an hour: suspended until it passes
        ("v..d......", true, (7, 9_000, 0, 1)),
        ("v.dddv....", true, (5, 7_000, 0, 3)),
        ("v.f.v.....", true, (6, 8_000, 0, 0)),
        ("vfv.fff...", true, (1, 3_000, 0, 1)), // slashed for the last three; the third is downtime
    ];
    let (net, setups) = market(&[1_000; 8]).await;
    let (quorum, tenant) = (SlarkQuorum::of_one(&net, &net.admin()).await.unwrap(), net.anvil.key(4));
    for (setup, _) in setups.iter().zip(table).filter(|(_, (_, has_lease, _))| *has_lease) {
        net.rent(&tenant, &setup.hot, "3.6", 12).await.unwrap();
    }
    report(&quorum, &table.map(|row| row.0)).await;
    quorum.end_era().await.unwrap();
    let era = quorum.close_reported().await.unwrap();
    let hour = Rate::from_hourly("3.6").unwrap().0 * 3_600;
    for (index, (history, _, expected)) in table.into_iter().enumerate() {
        let record = &era.providers[index].record;
        assert_eq!(
            (record.rewardedHours, record.uptime, record.outages, record.deployedDownHours),
            expected,
            "{history}"
        );
        assert_eq!(record.lostFees, hour * u128::from(record.deployedDownHours), "{history}");
        assert_eq!(record.rating, 300, "SP-6: unrated");
    }
    let cheat = &era.providers[7].record;
    assert_eq!((cheat.seized, &cheat.harms[..]), (100 * SPON, &[Harm { lease: 4, secs: 2 * 3_600 }][..]));
    net.anvil.advance(10 * DAY).await.unwrap();
    let ledger = quorum.ledger().await.unwrap();
    let now = Timestamp::from_secs(net.anvil.now().await.unwrap());
    for release in ledger.seizures.due(now, days(10)) {
        net.send(&net.admin(), net.book.penalties.unwrap(), release).await.unwrap();
    }
    assert_eq!(quorum.ledger().await.unwrap().seizures.due(Timestamp::MAX, Duration::ZERO).count(), 0);
    let restitution =
        IERC20::new(net.book.spon, net.anvil.provider()).balanceOf(tenant.address()).call().await;
    assert_eq!(restitution.unwrap().to::<u128>(), 2 * hour);
}

#[tokio::test(flavor = "multi_thread")]
async fn sp5_only_what_was_proven_or_attested_counts() {
    let (net, setups) = market(&[1_000; 4]).await;
    let (quorum, registry) =
        (SlarkQuorum::of_one(&net, &net.admin()).await.unwrap(), net.book.provider_registry);
    let register = async |index: usize, cpu: u32| {
        let provider = U256::from(index + 1);
        let mut record =
            IProviderRegistry::new(registry, net.anvil.provider()).record(provider).call().await.unwrap();
        record.capacity = Resources { cpu, memory: 64 * 4_096, ..setups[index].capacity }.packed();
        // High performance and NVMe, by its own statement.
        record.attributes = U256::from(15).to();
        net.send(&setups[index].owner, registry, IProviderRegistry::setRecordCall { provider, record })
            .await
            .unwrap();
    };
    let attest = IRewardRules::attestCall { provider: U256::from(4), attributes: 3 | 1 << 11 };
    net.send(&net.admin(), net.book.reward_rules.unwrap(), attest).await.unwrap();
    register(0, 100_000).await;
    report(&quorum, &["."; 4]).await;
    register(1, 1_000).await;
    register(1, 64_000).await;
    report(&quorum, &[".v"; 4]).await;
    register(2, 64_000).await;
    report(&quorum, &["."; 4]).await;
    let drain = IProviderRegistry::setDrainingCall { provider: U256::from(4), draining: true };
    net.send(&setups[3].owner, registry, drain).await.unwrap();
    report(&quorum, &["."; 4]).await;

    let era = quorum.reported().await.unwrap();
    for (index, capacity, hours, attributes) in [
        (0, 64_000, 2, "compute general, connectivity medium"), // it has memory for 64 of its cores
        (1, 1_000, 2, "compute basic, connectivity medium"),    // small while its task was drawn
        (2, 16_000, 2, "compute basic, connectivity medium"),   // grown after its challenge
        (3, 16_000, 1, "compute hpc, connectivity medium, compliance soc2"),
    ] {
        let record = &era.providers[index].record;
        let tiers = Attributes::read(record.attributes.into()).to_string();
        assert_eq!((record.capacity, record.rewardedHours, tiers.as_str()), (capacity, hours, attributes));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sp49_fees_count_in_spon_and_lost_leases_lower_the_completion() {
    let (net, setups) = market(&[1_000]).await;
    let (quorum, hot) = (SlarkQuorum::of_one(&net, &net.admin()).await.unwrap(), &setups[0].hot);
    let price = IPaymentTokens::setPriceCall { token: U256::ZERO, price: U256::from(50_000_000) };
    net.send(&net.admin(), net.book.payment_tokens, price).await.unwrap();
    let lease = net.rent(&net.anvil.key(4), hot, "36", 1).await.unwrap().into();
    for reason in [close_reason::PROVIDER_CLOSED, close_reason::CRASH_LOOP] {
        let lease = net.rent(&net.anvil.key(4), hot, "1", 1).await.unwrap().into();
        net.send(hot, net.book.lease_book, ILeaseBook::closeByProviderCall { lease, reason }).await.unwrap();
    }
    report(&quorum, &["v."]).await;
    net.send(hot, net.book.lease_book, ILeaseBook::expireCall { lease }).await.unwrap();
    report(&quorum, &["."]).await;
    net.send(hot, net.book.lease_book, ILeaseBook::settleCall { lease }).await.unwrap();
    report(&quorum, &["."]).await;
    let era = quorum.reported().await.unwrap();
    let record = &era.providers[0].record;
    assert_eq!((record.fees, record.completion), (36 * SPON * 24 / 100 * 2, 5_000));
}

#[tokio::test(flavor = "multi_thread")]
async fn sp47_sp48_licenses_share_the_work_of_the_eras_in_which_they_count() {
    let (net, _) = market(&[1_000]).await;
    let (admin, ann, license) = (net.admin(), net.anvil.key(4), U256::from(2));
    let (quorum, registry) =
        (SlarkQuorum::of_one(&net, &admin).await.unwrap(), net.book.slark_registry.unwrap());
    let run_era = async || {
        report(&quorum, &["v.."]).await;
        quorum.end_era().await.unwrap();
        let licenses = quorum.close_reported().await.unwrap().licenses;
        licenses.iter().map(|one| (one.record.owner, one.record.work / 1_000_000)).collect::<Vec<_>>()
    };
    let grant = ISlarkLicense::grantCall { to: ann.address(), tier: U256::from(6) };
    net.send(&admin, net.book.slark_license.unwrap(), grant).await.unwrap();
    net.send(&ann, registry, ISlarkRegistry::offerCall { license, operator: U256::ONE }).await.unwrap();
    net.send(&admin, registry, ISlarkRegistry::acceptCall { licenses: vec![license] }).await.unwrap();
    assert_eq!(run_era().await, [(admin.address(), 15)]);
    net.send(&ann, registry, ISlarkRegistry::releaseCall { license }).await.unwrap();
    assert_eq!(run_era().await, [(admin.address(), 5), (ann.address(), 10)]);
    assert_eq!(run_era().await, [(admin.address(), 15)]);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_era_waits_a_slot_for_its_last_report_and_keeps_its_records_after_a_later_one() {
    let (net, _) = market(&[1_000]).await;
    let quorum = SlarkQuorum::of_one(&net, &net.admin()).await.unwrap();
    let slots = &quorum.slots;
    report(&quorum, &["v."]).await;
    let next = slots.first_of_era(quorum.end_era().await.unwrap() + 1);
    let ledger = quorum.ledger().await.unwrap();
    assert!(ledger.due(slots, slots.start(next + 1) - 1).is_none());
    let signed = ledger.due(slots, slots.start(next + 1)).unwrap();

    quorum.report(next - 1, &[]).await.unwrap();
    quorum.report(next - 2, &[]).await.unwrap();
    let longer = quorum.ledger().await.unwrap().due(slots, slots.start(next)).unwrap();
    assert_eq!(longer.providers[0].record.rewardedHours, 2, "a report out of order is ignored");
    quorum.close(&signed).await.unwrap();
    let ledger = quorum.ledger().await.unwrap();
    assert_eq!(ledger.closed_records(slots).unwrap().summary, signed.summary);
    assert!(ledger.due(slots, slots.start(next + 1)).is_none());
}
