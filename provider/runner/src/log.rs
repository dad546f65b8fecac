//! The log on standard output, which the function's owner reads.

use std::io::Write;

const MAX_LINE_CHARS: usize = 500;

/// Writes one line, with the arguments of `format!`.
macro_rules! log {
    ($($argument:tt)*) => {
        $crate::log::line(&format!($($argument)*))
    };
}
pub(crate) use log;

/// Cuts the text and replaces control characters, since parts of it come from guests and callers.
pub(crate) fn line(text: &str) {
    let text: String =
        text.chars().take(MAX_LINE_CHARS).map(|c| if c.is_control() { ' ' } else { c }).collect();
    // A closed log must not end the function.
    let _ = writeln!(std::io::stdout(), "{text}");
}

/// How the log names a call.
pub(crate) fn short(id: &[u8; 32]) -> String {
    hex::encode(&id[..4])
}
