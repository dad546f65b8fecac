//! Reads a `Range` header (RFC 9110).

use std::ops::Range;

/// What a `Range` header asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Wanted {
    /// The whole file. A header that is malformed or has several ranges gets that too.
    All,
    /// A range that is not empty, and within the file.
    Part(Range<u64>),
    /// A range that has no byte of the file.
    Outside,
}

/// Reads a `Range` header for a file of this size.
#[must_use]
pub fn parse_range(header: &str, size: u64) -> Wanted {
    match single_range(header, size) {
        None => Wanted::All,
        Some(range) if range.is_empty() => Wanted::Outside,
        Some(range) => Wanted::Part(range),
    }
}

fn single_range(header: &str, size: u64) -> Option<Range<u64>> {
    let (first, last) = header.strip_prefix("bytes=")?.split_once('-')?;
    if first.is_empty() {
        let suffix_bytes = number(last)?;
        return Some(size.saturating_sub(suffix_bytes)..size);
    }
    let first = number(first)?;
    if last.is_empty() {
        return Some(first..size);
    }
    let last = number(last)?;
    let end = last.saturating_add(1).min(size);
    (first <= last).then_some(first..end)
}

/// Parses a position in a `Range` header. A number that is too large is still valid, and lies beyond every file.
fn number(text: &str) -> Option<u64> {
    let is_number = !text.is_empty() && text.bytes().all(|digit| digit.is_ascii_digit());
    is_number.then(|| text.parse().unwrap_or(u64::MAX))
}
