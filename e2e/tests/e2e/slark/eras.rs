//! Slark nodes close eras: providers earn by tier, rise and pay, and no wei is lost.

#[tokio::test(flavor = "multi_thread")]
async fn three_eras_sum_to_the_wei() {
    let figures = iono_e2e::eras::run_scenario(&mut |_, _, _, _| {}).await.unwrap();
    // 16 units × 0.002 SPON × (trust + 0.3) for 24 hours; for 20 after an outage of three.
    let rewards = [(2, "1.536"), (4, "1.152"), (4, "0.96"), (7, "0")];
    assert_eq!(figures.era_rewards_by_tier, rewards.map(|(tier, spon)| (tier, spon.to_owned())));
    assert_eq!((figures.providers_penalised, figures.providers_promoted), (1, 1));
    assert!(figures.delegator_claimed.parse::<f64>().unwrap() > 2.0, "{figures:?}");
    assert_eq!(figures.era_rewards_unaccounted, 0);
}
