use iono_time::days;

use super::*;
use crate::fixtures::{DAY, MINUTE, SECOND};

const PERIOD: Duration = days(30);
const START: Timestamp = Timestamp::from_secs(600 * PERIOD.as_secs());

#[test]
fn every_root_is_read_within_a_period_also_after_an_outage() {
    for outage in [Duration::ZERO, 3 * DAY, 100 * DAY] {
        let mut step = next_step(START, START + MINUTE, PERIOD);
        assert_eq!(step.roots.start, B256::ZERO);
        let mut running_time = MINUTE;
        while step.roots.end != B256::repeat_byte(0xff) {
            running_time += MINUTE;
            assert!(running_time <= PERIOD, "{outage:?}: {step:?}");
            let next = next_step(step.until, START + outage + running_time, PERIOD);
            assert_eq!(next.roots.start, step.roots.end, "{outage:?}");
            step = next;
        }
        assert_eq!(next_step(step.until, step.until + SECOND, PERIOD).roots.start, B256::ZERO);
    }
}

#[test]
fn a_clock_that_was_set_back_does_not_stop_the_scrub() {
    let step = next_step(START + 100 * DAY, START, PERIOD);
    assert!(step.roots.is_empty());
    assert_eq!(step.until, START);
}
