use super::*;
use crate::fixtures::{DAY, SECOND};

const NOW: Timestamp = Timestamp::from_secs(1_000_000_000);

#[test]
fn a_piece_is_kept_for_as_long_as_its_disuse_says() {
    for (disuse, kept_days) in [(Disuse::Uncommitted, 7), (Disuse::Freed, 7), (Disuse::Released, 30)] {
        let end = NOW + kept_days * DAY;
        let piece = UnusedPiece { disuse, since: Some(NOW) };
        assert!(!piece.has_expired(end - SECOND), "{disuse:?}");
        assert!(piece.has_expired(end), "{disuse:?}");
        assert!(!UnusedPiece { disuse, since: None }.has_expired(end), "{disuse:?}");
    }
    assert!(UnusedPiece { disuse: Disuse::FreedTemporary, since: None }.has_expired(NOW));
}

#[test]
fn an_expired_piece_stays_until_its_rent_is_paid() {
    for (what, disuse, is_marked_expired, settled_days, days, fate) in [
        ("its week goes on", Disuse::Freed, false, 6, 6, Fate::Keep),
        ("its week has ended", Disuse::Freed, false, 0, 7, Fate::Expire),
        ("its last day is unpaid", Disuse::Freed, true, 6, 40, Fate::Keep),
        ("its week is paid", Disuse::Freed, true, 7, 40, Fate::Delete),
        ("a surplus copy is unpaid", Disuse::Released, true, 29, 40, Fate::Keep),
        ("it was never billed", Disuse::Uncommitted, false, 0, 7, Fate::Delete),
        ("it is temporary", Disuse::FreedTemporary, false, 0, 0, Fate::Delete),
    ] {
        let piece = UnusedPiece { disuse, since: Some(NOW) };
        assert_eq!(piece.fate(is_marked_expired, NOW + settled_days * DAY, NOW + days * DAY), fate, "{what}");
    }
}

#[test]
fn the_vaults_word_outweighs_the_indexers() {
    for (is_freed, is_released, is_temporary, disuse) in [
        (false, false, false, Disuse::Uncommitted),
        (false, true, false, Disuse::Released),
        (true, false, false, Disuse::Freed),
        (true, true, false, Disuse::Freed),
        (true, false, true, Disuse::FreedTemporary),
        (false, true, true, Disuse::Released),
    ] {
        assert_eq!(Disuse::of(Marks { is_freed, is_released, is_temporary, is_promised: false }), disuse);
    }
}

#[test]
fn a_promised_piece_waits_for_its_commit_however_long() {
    let disuse = Disuse::of(Marks { is_promised: true, ..Marks::default() });
    assert!(!UnusedPiece { disuse, since: Some(NOW) }.has_expired(NOW + 365 * DAY));
}
