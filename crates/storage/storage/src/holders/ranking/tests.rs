use super::*;

const GOOD: RankingStatus = RankingStatus {
    is_former: false,
    failures: 0,
    latency: Some(Duration::from_millis(5)),
    free_bytes: Some(1 << 30),
    running_reads: 0,
};

#[test]
fn writes_go_to_present_holders_with_room_and_last_to_those_that_failed() {
    let standings = BTreeMap::from([
        (ProviderId(1), RankingStatus { failures: 2, ..GOOD }),
        (ProviderId(2), RankingStatus { failures: 1, ..GOOD }),
        (ProviderId(3), GOOD),
        (ProviderId(4), RankingStatus { is_former: true, ..GOOD }),
        (ProviderId(5), RankingStatus { free_bytes: Some(100), ..GOOD }),
        (ProviderId(6), GOOD),
    ]);
    assert_eq!(
        for_writing(&standings, &[1, 2, 3, 4, 5].map(ProviderId), 100, &mut rand::rng()),
        [3, 2, 1].map(ProviderId)
    );
}

#[test]
fn the_weight_is_the_root_of_the_room_that_is_left() {
    let most = (MAX_COUNTED_FREE_BYTES as f64).sqrt();
    for (free_bytes, weight) in
        [(Some(99), 0.0), (Some(100), 0.0), (Some(109), 3.0), (Some(u64::MAX), most), (None, most)]
    {
        assert_eq!(write_weight(free_bytes, 100), weight, "{free_bytes:?}");
    }
}

#[test]
fn reads_go_by_presence_then_failures_then_preference_then_speed() {
    let slow = RankingStatus { latency: Some(Duration::from_secs(1)), ..GOOD };
    let standings = BTreeMap::from([
        (ProviderId(1), RankingStatus { is_former: true, ..GOOD }),
        (ProviderId(2), RankingStatus { failures: 1, ..GOOD }),
        (ProviderId(3), RankingStatus { latency: None, ..GOOD }),
        (ProviderId(4), slow),
        (ProviderId(5), GOOD),
        (ProviderId(6), slow),
    ]);
    assert_eq!(
        for_reading(&standings, &[1, 2, 6].map(ProviderId), &mut rand::rng()),
        [6, 5, 4, 3, 2, 1].map(ProviderId)
    );
}

#[test]
fn among_equally_near_holders_the_least_busy_is_read_first() {
    let standings = BTreeMap::from([
        (ProviderId(1), RankingStatus { latency: Some(Duration::from_secs(1)), ..GOOD }),
        (ProviderId(2), RankingStatus { running_reads: 2, ..GOOD }),
        (ProviderId(3), RankingStatus { running_reads: 1, ..GOOD }),
        (ProviderId(4), GOOD),
    ]);
    assert_eq!(for_reading(&standings, &[], &mut rand::rng()), [4, 3, 2, 1].map(ProviderId));
}

#[test]
fn similar_latencies_share_a_class() {
    for (millis, class) in [(0, 0), (19, 0), (20, 1), (59, 1), (60, 2), (139, 2), (140, 3)] {
        assert_eq!(latency_class(Some(Duration::from_millis(millis))), class, "{millis} ms");
    }
}
