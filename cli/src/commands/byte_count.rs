//! The progress of a copy whose size is not known ahead.

use std::sync::atomic::{AtomicU64, Ordering};

use iono_client::Level;
use iono_client::size::format_bytes;

use crate::output::Output;

/// Returns a callback for each copied chunk. It adds up the chunks' sizes, and shows the sum after `verb`.
pub(super) fn progress(output: &Output, verb: &'static str) -> impl Fn(u64) + Send + Sync + use<> {
    let output = output.clone();
    let sum = AtomicU64::new(0);
    move |bytes| {
        let done = sum.fetch_add(bytes, Ordering::Relaxed) + bytes;
        output.show(Level::Waiting, &format!("{verb} {}", format_bytes(done)));
    }
}
