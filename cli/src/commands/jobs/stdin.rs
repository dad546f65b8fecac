//! Notices input that a job's command will not get.

use std::fs::File;
use std::os::fd::AsFd as _;
use std::os::unix::fs::FileTypeExt as _;

use crate::output::Output;

/// Tells the user that piped input does not reach the command. Nothing is read, since the input may belong to a shell's
/// loop around `iono`.
pub(super) fn hint_if_piped(output: &Output) {
    let stdin = std::io::stdin().as_fd().try_clone_to_owned();
    let Ok(stdin) = stdin.and_then(|descriptor| File::from(descriptor).metadata()) else { return };
    let is_file_with_content = stdin.is_file() && stdin.len() > 0;
    if stdin.file_type().is_fifo() || is_file_with_content {
        output.note("the command does not get the piped input; pass it with -i, or as a file with --in");
    }
}
