//! Gives arbitrary bytes to a round as packets with valid signatures. Nothing may panic.
#![no_main]

#[path = "../tests/rounds/bytes.rs"]
mod bytes;

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    bytes::feed(input);
});
