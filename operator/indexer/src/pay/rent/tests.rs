use iono_time::HOUR;

use super::*;
use crate::fixtures::{PRICES, TERABYTE, TOKEN_PRICE, precise};

const MAX_LOST_SECONDS: u64 = 2 * HOUR;
/// Ten hours in which a holder has kept two terabytes, which are worth 20 cents.
const USUAL: Period = Period {
    seconds: 10 * HOUR,
    price: PRICES.storage,
    has_proven_data: true,
    indexed_bytes: 2 * TERABYTE,
    earlier_bytes: 2 * TERABYTE,
    claimed_bytes: Some(2 * TERABYTE),
    claimed_debt: PreciseAmount::ZERO,
};

#[test]
fn a_holder_that_proves_its_data_earns_for_the_whole_period() {
    let shrunk = Period { earlier_bytes: 5 * TERABYTE, ..USUAL };
    for (what, period, cents, terabytes) in [
        ("all agree", USUAL, 20, 2),
        ("it bills fewer bytes", Period { claimed_bytes: Some(TERABYTE), ..USUAL }, 10, 1),
        ("it bills more bytes", Period { claimed_bytes: Some(9 * TERABYTE), ..USUAL }, 20, 2),
        ("it overstates its debt", Period { claimed_debt: precise(99), ..USUAL }, 20, 2),
        ("data was added", Period { earlier_bytes: TERABYTE, ..USUAL }, 20, 2),
        ("data was deleted", Period { claimed_debt: precise(35), ..shrunk }, 35, 2),
        ("data was deleted, and it overstates", Period { claimed_debt: precise(99), ..shrunk }, 50, 2),
    ] {
        let expected =
            Accrual { rent: precise(cents), paid_or_lost_seconds: 10 * HOUR, bytes: terabytes * TERABYTE };
        assert_eq!(accrue(period, MAX_LOST_SECONDS, TOKEN_PRICE), expected, "{what}");
    }
}

#[test]
fn a_holder_without_proof_loses_the_time_of_one_audit() {
    let unproven = Period { has_proven_data: false, claimed_debt: precise(20), ..USUAL };
    for (what, period, lost_hours, terabytes) in [
        ("a usual round", Period { seconds: HOUR, ..unproven }, 1, 2),
        ("the indexer was stopped", unproven, 2, 2),
        ("the holder is away", Period { claimed_bytes: None, ..unproven }, 2, 2),
        ("new bytes are not noted", Period { earlier_bytes: TERABYTE, ..unproven }, 2, 1),
    ] {
        let expected = Accrual {
            rent: precise(0),
            paid_or_lost_seconds: lost_hours * HOUR,
            bytes: terabytes * TERABYTE,
        };
        assert_eq!(accrue(period, MAX_LOST_SECONDS, TOKEN_PRICE), expected, "{what}");
    }
}

#[test]
fn retention_begins_when_a_holder_could_know_what_is_freed() {
    let visit = |has_journal| Some(Visit { provider: 1, verdict: None, earns_rent: false, has_journal });
    for (what, visit, is_paid, begins) in [
        ("it has the journal", visit(true), false, true),
        ("it refuses the journal although it is paid", visit(false), true, true),
        ("it refuses the journal and is unpaid", visit(false), false, false),
        ("it is away", None, true, false),
    ] {
        assert_eq!(begins_retention(visit.as_ref(), is_paid), begins, "{what}");
    }
}
