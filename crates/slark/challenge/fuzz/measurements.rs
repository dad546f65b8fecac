//! Reads arbitrary bytes as a report of measurements. Nothing may panic, and what was read must be read again from its own
//! encoding.
#![no_main]

use iono_measurements::Report;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let report = Report::unpack(bytes, bytes);
    let (gpus, responses) = report.pack();
    assert_eq!(Report::unpack(&gpus, &responses), report);
});
