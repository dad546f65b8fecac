//! What holds for any `Range` header; also for the fuzz target.

use iono_sharing_server::{Wanted, parse_range};

/// Nothing may panic, and a part is within its file.
pub(crate) fn read(header: &str) {
    for size in [0, 1, 1_000, u64::MAX] {
        if let Wanted::Part(range) = parse_range(header, size) {
            assert!(range.start < range.end && range.end <= size);
        }
    }
}
