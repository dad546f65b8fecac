//! Tests of the words for motions.

use iono_time::DAY;

use super::*;
use crate::economy::WEI_PER_SPON;

#[test]
fn a_held_deposit_waits_is_due_or_is_lost() {
    let table = [
        (0_u64, 0, false, None),
        (80, DAY, false, Some("the filer's 80 SPON are held for 13d")),
        (80, 14 * DAY, false, Some("the filer can collect 80 SPON by closing it again")),
        (80, 14 * DAY, true, Some("governance has undone it, and the filer has lost 80 SPON")),
    ];
    for (spon, now, is_lost, expected) in table {
        let tokens = U256::from(spon) * U256::from(WEI_PER_SPON);
        let deposit = heldDepositOfReturn { tokens, until: U256::from(14 * DAY), isLost: is_lost };
        assert_eq!(held_deposit(&deposit, now).as_deref(), expected);
    }
}
