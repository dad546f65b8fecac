use alloy::primitives::B256;
use iono_vpn::Mode;

use super::*;
use crate::record::Record;
use crate::record::tests::{MEGABYTE, record};

fn row(megabytes: u64, paid: u64, is_closed: bool) -> Row {
    let record =
        Record { limit: U256::from(9_000), paid: U256::from(paid), is_closed, ..record(Mode::Metered) };
    Row { slot: 1, id: B256::ZERO, record, used_bytes: megabytes * MEGABYTE }
}

#[test]
fn a_closed_pass_is_billed_only_for_what_it_has_paid() {
    let totals = Totals::of(&[&row(3_000, 2_000, false), &row(5_000, 4_000, true)]);
    assert_eq!(totals.bytes, 8_000 * MEGABYTE);
    assert_eq!(totals.billed, U256::from(7_000));
    assert_eq!(totals.redeemed, U256::from(6_000));
    assert_eq!(totals.after_fee, U256::from(5_970));
}
