use alloy::primitives::Address;
use iono_reader::token::Token;
use iono_storage_api::Fund;

use super::*;

fn empty_fund() -> FundView {
    let token = Token {
        id: 1,
        symbol: "USD".to_owned(),
        asset: Address::ZERO,
        decimals: 6,
        enabled: true,
        spon: false,
        price: 100_000_000,
    };
    FundView::new(Fund::default(), token, Vec::new(), Timestamp::EPOCH)
}

#[tokio::test]
async fn a_voucher_waits_for_the_raise_of_its_channel_for_a_limited_time() {
    let three_reads = Backoff::constant(Duration::ZERO).attempts(3);
    for (stale_reads, expected_reads, is_covered) in [(0, 1, true), (2, 3, true), (9, 3, false)] {
        let mut reads = 0;
        let read = || {
            reads += 1;
            let covers_voucher = reads > stale_reads;
            let reading = FundReading { view: empty_fund(), read_at: Instant::now(), covers_voucher };
            std::future::ready(Ok(reading))
        };
        let reading = read_until_covered(three_reads, read).await.unwrap();
        assert_eq!(reading.covers_voucher, is_covered, "{stale_reads} stale reads");
        assert_eq!(reads, expected_reads, "{stale_reads} stale reads");
    }
}
