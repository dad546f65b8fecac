//! Prints results to stdout, as JSON or as text, and messages to stderr.
#![allow(clippy::print_stderr)]

use std::io::{ErrorKind, Write as _};

use serde::Serialize;

/// Prints a text without a line break. A reader that has had enough, such as `head`, is no error.
///
/// # Panics
/// When stdout fails otherwise, as `print!` does.
pub fn text(text: &str) {
    if let Err(error) = std::io::stdout().write_all(text.as_bytes()) {
        assert!(error.kind() == ErrorKind::BrokenPipe, "cannot write to stdout: {error}");
    }
}

/// Prints a message to stderr.
pub fn message(text: &str) {
    eprintln!("{text}");
}

/// Prints a result: as JSON if `json`, else as the text that `to_text` makes of it.
///
/// # Errors
/// When the result cannot be written as JSON.
pub fn result<T: Serialize + ?Sized>(
    json: bool,
    result: &T,
    to_text: impl FnOnce(&T) -> String,
) -> Result<(), serde_json::Error> {
    let lines = if json { serde_json::to_string_pretty(result)? } else { to_text(result) };
    text(&format!("{lines}\n"));
    Ok(())
}
