//! What published measurements change in the records of the real contracts, and what they do not.

use iono_measurements::{GpuEntry, GpuOutcome, Report, ResponseEntry};
use iono_primitives::ProviderId;
use iono_testkit::SlarkQuorum;

use crate::market::market;
use crate::records::report;
use crate::speeds::with_rules_3;

/// Reports a slot, and publishes measurements of it.
async fn measure(quorum: &SlarkQuorum<'_>, millis: Option<u16>, gpus: &[GpuEntry]) {
    report(quorum, &["v"]).await;
    let responses = millis.map(|millis| ResponseEntry { operator: 1, millis }).into_iter().collect();
    quorum.publish(&Report { gpus: gpus.to_vec(), responses }).await.unwrap();
}

/// Closes the era after one more slot, and returns the accuracy of its license.
async fn accuracy(quorum: &SlarkQuorum<'_>) -> u16 {
    report(quorum, &["."]).await;
    quorum.end_era().await.unwrap();
    quorum.close_reported().await.unwrap().licenses[0].record.accuracy
}

#[tokio::test(flavor = "multi_thread")]
async fn sp46_a_slow_operator_gets_no_more_than_the_accuracy_of_the_first_tier_that_it_misses() {
    let (net, _) = market(&[1_000]).await;
    let quorum = with_rules_3(&net).await;
    for (millis, expected) in
        [(Some(99), 10_000), (Some(100), 9_900), (Some(260), 9_500), (Some(350), 9_000), (None, 10_000)]
    {
        measure(&quorum, millis, &[]).await;
        assert_eq!(accuracy(&quorum).await, expected, "{millis:?}");
    }

    // The operators may have signed the records by then.
    report(&quorum, &["v"]).await;
    let before = quorum.reported().await.unwrap();
    let slow = Report { gpus: vec![], responses: vec![ResponseEntry { operator: 1, millis: 900 }] };
    quorum.publish(&slow).await.unwrap();
    assert_eq!(quorum.reported().await.unwrap().summary, before.summary, "after the era's last report");
}

#[tokio::test(flavor = "multi_thread")]
async fn gpu_results_change_no_record_and_response_times_none_under_earlier_rules() {
    let wrong = GpuEntry {
        outcome: GpuOutcome::Wrong,
        seats: 5,
        ..GpuEntry::unknown(ProviderId(1), Default::default())
    };
    let mut eras = Vec::new();
    for (millis, gpus) in [(None, vec![]), (Some(900), vec![wrong])] {
        let (net, _) = market(&[1_000]).await;
        let quorum = SlarkQuorum::of_one(&net, &net.admin()).await.unwrap();
        for _ in 0..4 {
            measure(&quorum, millis, &gpus).await;
        }
        let era = quorum.reported().await.unwrap();
        assert_eq!(quorum.ledger().await.unwrap().has_response_times(era.summary.era), millis.is_some());
        assert!(era.providers[0].record.rewardedHours > 0);
        eras.push((era.providers[0].record.clone(), era.licenses[0].record.clone()));
    }
    assert_eq!(eras[0], eras[1]);
}
