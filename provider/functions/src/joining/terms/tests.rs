use alloy::primitives::aliases::U96;

use super::*;

fn terms() -> FunctionTerms {
    FunctionTerms {
        timeout: 90,
        gasRate: U96::from(4_000),
        gasCap: U96::from(50),
        joinFee: U96::from(10),
        ..FunctionTerms::default()
    }
}

#[test]
fn the_deadline_has_to_leave_time_for_a_round() {
    assert_eq!(check_deadline(&terms(), Duration::from_secs(90)), Ok(()));
    assert_eq!(check_deadline(&terms(), Duration::from_secs(91)), Err(Objection::DeadlineTooShort));
}

#[test]
fn a_version_has_to_repay_its_gas() {
    let repaid =
        GasCosts { one_native_token: U256::from(4_000), report: U256::from(50), joining: U256::from(20) };
    let needed = U256::from(4_001);
    let cases = [
        (repaid, Ok(())),
        (GasCosts { one_native_token: needed, ..repaid }, Err(Objection::GasRateTooLow { needed })),
        (GasCosts { report: U256::from(51), ..repaid }, Err(Objection::GasCapTooLow)),
        (GasCosts { joining: U256::from(22), ..repaid }, Err(Objection::JoinFeeTooLow)),
    ];
    for (costs, expected) in cases {
        assert_eq!(check_repayment(&terms(), &costs), expected, "{costs:?}");
    }
}
