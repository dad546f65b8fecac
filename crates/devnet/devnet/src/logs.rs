//! The logs of the supervisor, Anvil and the daemons: one file for each.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::Path;

use iono_error::{Error, ErrorContext as _, ErrorKind, Result};
use serde::Serialize;

use crate::folder::Folder;

#[cfg(test)]
mod tests;

/// The name of the supervisor's log.
pub(crate) const SUPERVISOR: &str = "supervisor";
/// Largest number of bytes that are read at once, from the end of a log.
const MAX_READ_BYTES: u64 = 4 << 20;
/// The number of lines that an error quotes from a log.
const QUOTED_LINES: usize = 8;

/// A line of a log.
#[derive(Debug, PartialEq, Eq, Serialize)]
pub struct LogLine {
    /// The name of the program that wrote it, such as `provider-1`.
    pub source: String,
    /// The line without its end.
    pub text: String,
}

/// Reads logs, and goes on where it has stopped.
#[derive(Debug)]
pub struct Logs {
    folder: Folder,
    positions: Vec<Position>,
}

#[derive(Debug)]
struct Position {
    source: String,
    bytes_read: u64,
}

impl Logs {
    /// Opens the log with this name, or all of them.
    pub(crate) fn open(folder: &Folder, name: Option<&str>) -> Result<Self> {
        let mut sources = sources(folder);
        if sources.is_empty() {
            return Err(Error::new(ErrorKind::NotFound, "no devnet has run in this home")
                .hint("`iono devnet` starts one"));
        }
        if let Some(name) = name {
            if !sources.iter().any(|source| source == name) {
                return Err(Error::new(ErrorKind::NotFound, format!("the devnet has no log `{name}`"))
                    .hint(format!("there are: {}", sources.join(", "))));
            }
            sources = vec![name.to_owned()];
        }
        let positions = sources.into_iter().map(|source| Position { source, bytes_read: 0 }).collect();
        Ok(Self { folder: folder.clone(), positions })
    }

    /// The whole lines that were written since the last call; of each log at most the last `max_lines`.
    ///
    /// # Errors
    /// When a log cannot be read.
    pub fn read_new(&mut self, max_lines: usize) -> Result<Vec<LogLine>> {
        let mut found = Vec::new();
        for position in &mut self.positions {
            let path = self.folder.log(&position.source);
            let text = read_whole_lines(&path, &mut position.bytes_read);
            let text = text.or_fail(ErrorKind::Failed, format_args!("cannot read {}", path.display()))?;
            for line in last_lines(&text, max_lines) {
                found.push(LogLine { source: position.source.clone(), text: line.to_owned() });
            }
        }
        Ok(found)
    }
}

/// Opens a log for a program's output.
pub(crate) fn append_to(folder: &Folder, name: &str) -> Result<File> {
    iono_private_files::private_dir(&folder.logs())?;
    let path = folder.log(name);
    let file = OpenOptions::new().create(true).append(true).open(&path);
    file.or_fail(ErrorKind::Setup, format_args!("cannot write {}", path.display()))
}

/// An error about a program, followed by the end of its log, which usually has the reason.
pub(crate) fn error_with_log(folder: &Folder, name: &str, what_happened: &str) -> Error {
    let text = read_whole_lines(&folder.log(name), &mut 0).unwrap_or_default();
    let mut message = what_happened.to_owned();
    for line in last_lines(&text, QUOTED_LINES) {
        message.push_str("\n  ");
        message.push_str(line);
    }
    Error::new(ErrorKind::Setup, message).hint(format!(
        "`iono devnet logs {name}` shows more; `iono devnet --fresh` deletes this devnet and starts anew"
    ))
}

fn sources(folder: &Folder) -> Vec<String> {
    let entries = fs::read_dir(folder.logs()).into_iter().flatten().flatten();
    let mut sources: Vec<String> = entries
        .filter_map(|entry| Some(entry.file_name().to_str()?.strip_suffix(".log")?.to_owned()))
        .collect();
    sources.sort();
    sources
}

/// Reads from `bytes_read` to the last line end, and moves `bytes_read` there.
fn read_whole_lines(path: &Path, bytes_read: &mut u64) -> io::Result<String> {
    let mut file = File::open(path)?;
    let length = file.metadata()?.len();
    let start = length.saturating_sub(MAX_READ_BYTES).max(*bytes_read);
    file.seek(SeekFrom::Start(start))?;
    let mut bytes = Vec::new();
    file.take(MAX_READ_BYTES).read_to_end(&mut bytes)?;
    let whole_lines = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |line_end| line_end + 1);
    *bytes_read = start + whole_lines as u64;
    Ok(String::from_utf8_lossy(&bytes[..whole_lines]).into_owned())
}

fn last_lines(text: &str, count: usize) -> impl Iterator<Item = &str> {
    text.lines().skip(text.lines().count().saturating_sub(count))
}
