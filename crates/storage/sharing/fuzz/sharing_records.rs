//! Reads arbitrary bytes as each record and each text of links and sites. The property tests make the same checks.
#![no_main]

#[path = "../tests/sharing/any_input.rs"]
mod any_input;
#[path = "../../sharing-server/tests/sharing_server/any_range.rs"]
mod any_range;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    any_input::read(bytes);
    if let Ok(text) = str::from_utf8(bytes) {
        any_range::read(text);
    }
});
