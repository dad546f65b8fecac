//! The progress of a copy to or from a vault.

use iono_client::Level;
use iono_client::size::format_bytes;

use crate::output::Output;

/// Width of the bar in characters.
const BAR_WIDTH: usize = 30;

pub(crate) fn show_progress(output: &Output, done_bytes: u64, total_bytes: u64) {
    let whole = total_bytes.max(done_bytes).max(1);
    let filled = "#".repeat((done_bytes * BAR_WIDTH as u64 / whole) as usize);
    let text =
        format!("[{filled:-<BAR_WIDTH$}] {} of {}", format_bytes(done_bytes), format_bytes(total_bytes));
    output.show(Level::Waiting, &text);
}
