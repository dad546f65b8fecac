use super::GasObstacle::*;
use super::*;

const GWEI: u128 = 1_000_000_000;

fn dollars(whole: u64) -> U256 {
    U256::from(whole * 1_000_000)
}

/// The figures are those of `GasMeter.t.sol`.
#[test]
fn a_forecast_has_the_rate_and_the_reserve_of_the_contract() {
    let terms = FunctionTerms {
        gasRate: dollars(3_000).to(),
        gasCap: dollars(50).to(),
        callbackGas: 300_000,
        ..FunctionTerms::default()
    };
    let market = GasMarket {
        wei_per_gas: GWEI,
        node_gas: NodeGas::new(20_000),
        one_native_token: dollars(2_000),
        has_native_feed: true,
        has_meter: true,
    };
    let metered = market.forecast(false, &terms, 4, Split::default());
    assert_eq!(metered.rate, dollars(2_240));
    assert_eq!(metered.reserve, U256::from(2_940_000));
    let unmetered = market.forecast(true, &terms, 4, Split::default());
    assert_eq!(unmetered.rate, dollars(3_000));
    assert_eq!(unmetered.reserve, dollars(50));
}

#[test]
fn a_report_is_sent_only_if_it_cannot_be_a_loss() {
    // This report costs five dollars, and is repaid exactly.
    let even = ReportCost {
        gas: 500_000,
        gas_price: GasPrice { base_fee: 5 * GWEI, tip: 0 },
        data_price: U256::ZERO,
        one_native_token: dollars(2_000),
        repaid_price: U256::from(5 * GWEI) * dollars(2_000),
        cap: Cap::OfVersion(dollars(5)),
    };
    let roomy = ReportCost { cap: Cap::OfVersion(dollars(50)), ..even };
    let cases = [
        (even, None),
        (ReportCost { data_price: U256::from(1), ..even }, Some(DataFee)),
        (ReportCost { data_price: U256::from(5 * GWEI), one_native_token: dollars(1_000), ..even }, None),
        (ReportCost { gas: 500_001, ..even }, Some(AboveCap)),
        (ReportCost { cap: Cap::OfRequest(dollars(5)), ..even }, None),
        (ReportCost { cap: Cap::OfRequest(dollars(4)), ..even }, Some(AboveReserve)),
        (ReportCost { one_native_token: dollars(2_001), ..roomy }, Some(RepaidTooLittle)),
        (ReportCost { gas_price: GasPrice { tip: 1, ..even.gas_price }, ..roomy }, Some(RepaidTooLittle)),
        (ReportCost { one_native_token: U256::ZERO, repaid_price: U256::ZERO, ..even }, None),
    ];
    for (report, expected) in cases {
        assert_eq!(report.obstacle(), expected, "{report:?}");
    }
}
