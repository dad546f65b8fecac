//! The demo's stage `economy` (SS-8, SS-9, SS-11, SS-14, SS-15).

use iono_e2e::economy;
use iono_testkit::Devnet;

#[tokio::test(flavor = "multi_thread")]
async fn fees_are_split_and_burnt_and_cases_are_paid_to_the_wei() {
    let devnet = Devnet::start().await.unwrap();
    devnet.set_bid_blocks(5).await.unwrap();
    let figures = economy::run(economy::network(devnet).await.unwrap(), &mut |_, _, _| {}).await.unwrap();
    assert_eq!((figures.economy_wei_unaccounted, figures.economy_complaints_upheld), (0, 1), "{figures:?}");
    assert!(figures.economy_spon_burnt > 29.4, "{figures:?}");
}
