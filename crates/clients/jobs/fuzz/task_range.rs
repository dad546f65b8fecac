//! Reads arbitrary text as the tasks of an array. Nothing may panic, and the limits hold.
#![no_main]

#[path = "../src/task_range.rs"]
mod task_range;

libfuzzer_sys::fuzz_target!(|text: &str| {
    if let Ok(range) = text.parse::<task_range::TaskRange>() {
        assert!(
            (1..=1_000_000).contains(&range.tasks().len()) && !range.tasks().contains(&task_range::JOIN_TASK)
        );
    }
});
