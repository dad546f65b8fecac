//! Reads arbitrary bytes as an operator's request: as its signed head, and as a compact ballot. Nothing may panic, and what
//! was read must be read again from its own encoding.
#![no_main]

use iono_challenge::{Ballot, RequestSignature};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    if let Some(head) = str::from_utf8(bytes).ok().and_then(RequestSignature::parse) {
        assert_eq!(RequestSignature::parse(&head.to_string()), Some(head));
    }
    if let Some(ballot) = Ballot::from_compact(bytes) {
        let again = ballot.to_compact();
        assert!(again.len() <= bytes.len() && bytes.len() <= Ballot::max_compact_bytes(ballot.entries.len()));
        assert_eq!(Ballot::from_compact(&again), Some(ballot));
    }
});
