use super::*;

const VAULT: B256 = B256::ZERO;

#[test]
fn a_reader_goes_on_after_a_receipt_or_in_the_next_round() {
    let unreceipted = Unreceipted::default();
    let take = |bytes| unreceipted.take(VAULT, Allowance::VaultReads, bytes).map_err(|refusal| refusal.code);
    assert_eq!(take(UNRECEIPTED_BYTES), Ok(()));
    assert_eq!(take(1), Err(Code::ReceiptNeeded));

    unreceipted.restore(VAULT, Allowance::VaultReads, 10);
    assert_eq!(take(11), Err(Code::ReceiptNeeded));
    assert_eq!(take(10), Ok(()));

    unreceipted.clear();
    assert_eq!(take(UNRECEIPTED_BYTES), Ok(()));
}

#[test]
fn no_reader_uses_up_the_allowance_of_another() {
    let unreceipted = Unreceipted::default();
    for vault in [VAULT, B256::repeat_byte(1)] {
        for allowance in [Allowance::VaultReads, Allowance::IndexerReads, Allowance::Audits] {
            assert!(unreceipted.take(vault, allowance, allowance.bytes()).is_ok(), "{allowance:?}");
        }
    }
}
