//! What the commands of storage share.

use iono_client::Level;
use iono_client::size::format_bytes;

use crate::output::Output;

const BAR_WIDTH: u64 = 30;

pub(super) fn show_progress(output: &Output, done: u64, total: u64) {
    let filled = "#".repeat((done * BAR_WIDTH / total.max(done).max(1)) as usize);
    let (done, total) = (format_bytes(done), format_bytes(total));
    output.show(Level::Waiting, &format!("[{filled:-<0$}] {done} of {total}", BAR_WIDTH as usize));
}
