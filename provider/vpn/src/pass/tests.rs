use std::time::Duration;

use alloy::primitives::U256;
use iono_vpn_protocol::Mode;

use super::*;
use crate::record::tests::{MEGABYTE, channel, record};

fn metered_pass() -> Pass {
    let pass = Pass::new(B256::ZERO, 1, record(Mode::Metered), 0, &ExitSettings::default());
    pass.observe(&channel(), Timestamp::now(), Instant::now());
    pass
}

#[test]
fn bytes_beyond_the_limit_are_never_owed() {
    let pass = metered_pass();
    pass.count(103 * MEGABYTE);
    assert_eq!(pass.remaining_bytes(), 0);
    pass.change(|record| record.limit = U256::from(200));
    assert_eq!(pass.remaining_bytes(), 100 * MEGABYTE);
    assert_eq!(pass.record().owed(pass.used_bytes()), U256::from(100));
}

#[test]
fn a_slow_read_does_not_undo_a_top_up() {
    let pass = metered_pass();
    let slow_read_at = Instant::now();
    let topped_up = Channel { limit: U256::from(200), ..channel() };
    pass.observe(&topped_up, Timestamp::now(), slow_read_at + Duration::from_secs(1));
    pass.observe(&channel(), Timestamp::now(), slow_read_at);
    assert_eq!(pass.remaining_bytes(), 200 * MEGABYTE);
}

#[test]
fn a_notice_ends_the_pass() {
    let pass = metered_pass();
    assert_eq!(pass.remaining_bytes(), 100 * MEGABYTE);
    pass.observe(&Channel { closesAt: U256::ONE, ..channel() }, Timestamp::now(), Instant::now());
    assert!(pass.record().is_ended);
    assert_eq!(pass.remaining_bytes(), 0);
}
