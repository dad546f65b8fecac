//! Reads arbitrary bytes as a container's answer. Nothing may panic, and an answer ends with its logs.
#![no_main]

#[path = "../src/follower_response.rs"]
mod follower_response;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    if let Ok(Some(read)) = follower_response::parse(bytes) {
        assert!(bytes.ends_with(&[read.stdout, read.stderr].concat()));
        assert_eq!(follower_response::parse(&bytes[..bytes.len() - 1]), Ok(None));
    }
});
