//! Reads arbitrary text as the condition of a query. Nothing may panic, and none of it reaches the SQL.
#![no_main]

#[path = "../src/filter.rs"]
mod filter;

libfuzzer_sys::fuzz_target!(|text: &str| {
    if let Ok(filter) = text.parse::<filter::Filter>() {
        assert!(
            filter.sql.is_ascii() && !filter.sql.contains(['"', ';', '$']) && !filter.parameters.is_empty()
        );
    }
});
