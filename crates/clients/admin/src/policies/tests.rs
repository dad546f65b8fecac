use super::*;

const WEIGHTS: Weights = Weights {
    price: 6_000,
    region: 400,
    rating: 1_000,
    availability: 800,
    slashes: 600,
    tier: 300,
    stake: 700,
    random: 200,
    stake_cap: 500,
};

#[test]
fn matching_reads_the_weights_that_were_packed() {
    assert_eq!(Weights::from_word(Policy::new(&WEIGHTS).unwrap().0), WEIGHTS);
}

#[test]
fn weights_sum_to_a_whole() {
    let failure = Policy::new(&Weights { price: 6_001, ..WEIGHTS }).unwrap_err();
    assert_eq!(failure.message, "the weights sum to 10001, not to 10,000");
}
