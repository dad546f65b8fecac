use super::*;

#[test]
fn space_uptime_and_another_region_count() {
    let endpoint: Endpoint = format!("{}@host:1", "ab".repeat(32)).parse().unwrap();
    let weight = |free_bytes, region, trust_tier| {
        Candidate { provider: 1, endpoint: endpoint.clone(), free_bytes, region, trust_tier }
            .weight(&[1, 1, 2])
    };
    let usual = weight(1 << 40, 3, 7);
    let others = [weight(4 << 40, 3, 7), weight(1 << 40, 3, 1), weight(1 << 40, 2, 7)];
    assert_eq!(others.map(|other| (100.0 * other / usual).round() as u32), [200, 700, 50]);
    assert!(weight(u64::MAX, 3, 7) <= weight(MAX_COUNTED_FREE_BYTES, 3, 7));
}
