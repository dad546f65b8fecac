use alloy_primitives::U256;

use super::*;

#[test]
fn a_holder_cannot_date_a_statement_back() {
    let key = PrivateKeySigner::random();
    let statement = Statement {
        voucher: SignedVoucher::default(),
        earned: PreciseAmount::from_attotokens(U256::ONE),
        counted_at: Timestamp::from_secs(9),
        billed_rent: None,
        sent_bytes: 0,
    };
    let mut signed = statement.sign(&key).unwrap();
    assert!(signed.is_signed_by(key.address()));
    signed.statement.counted_at = Timestamp::from_secs(8);
    assert!(!signed.is_signed_by(key.address()));
}
