use alloy::primitives::B256;
use iono_vpn_protocol::Mode;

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

#[test]
fn a_redemption_that_the_store_lacks_is_not_unredeemed() {
    // The store has 3,000 billed and 500 redeemed. Each case has what the chain has paid, and whether it has closed.
    for (paid, closed, billed, unredeemed) in [
        (500, false, 3_000, 2_500),
        (3_000, false, 3_000, 0),
        (3_000, true, 3_000, 0),
        // The store lacks the last bytes too.
        (3_200, true, 3_200, 0),
        (500, true, 500, 0),
    ] {
        let mut stored = row(3_000, 500, false);
        let signer = stored.record.terms.exit;
        let limit = stored.record.limit;
        let channel = Channel { signer, limit, paid: U256::from(paid), closed, ..Channel::default() };
        catch_up(&mut [&mut stored], &[channel]);
        let totals = Totals::of(&[&stored]);
        assert_eq!(totals.billed, U256::from(billed), "{paid}, {closed}");
        assert_eq!(totals.billed - totals.redeemed, U256::from(unredeemed), "{paid}, {closed}");
    }
}
