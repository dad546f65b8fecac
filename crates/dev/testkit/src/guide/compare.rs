//! Decides whether a command printed what a page shows.

use std::sync::LazyLock;

use regex::Regex;

/// Stands for any lines if it is alone in its line, and else for any text within the line.
const ELLIPSIS: char = '…';

/// A hex value, which may be abbreviated in its middle, or a decimal number.
static NUMBER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"0x[[:xdigit:]]*(…[[:xdigit:]]*)?|\b[[:xdigit:]]{6,}\b|[0-9]+([.,][0-9]+)*")
        .expect("the pattern is valid")
});

/// A duration such as `58s` or `1 minute 5 seconds`, after its numbers have become `#`.
static DURATION: LazyLock<Regex> = LazyLock::new(|| {
    let part = "# ?(seconds?|minutes?|hours?|days?|min|ms|s|m|h|d)";
    Regex::new(&format!(r"{part}( ?{part})*\b")).expect("the pattern is valid")
});

/// Whether the texts agree in all but numbers, hex values, durations, spacing and what the page leaves out.
pub(super) fn matches(shown: &str, printed: &str) -> bool {
    let shown = comparable_lines(shown);
    let printed = comparable_lines(printed);
    let is_ellipsis = |line: &String| line.chars().eq([ELLIPSIS]);
    matches_with_gaps(&shown, &printed, is_ellipsis, |shown, printed| line_matches(shown, printed))
}

fn line_matches(shown: &str, printed: &str) -> bool {
    let shown: Vec<char> = shown.chars().collect();
    let printed: Vec<char> = printed.chars().collect();
    matches_with_gaps(&shown, &printed, |letter| *letter == ELLIPSIS, char::eq)
}

/// The lines that are not empty, without what differs from run to run.
fn comparable_lines(text: &str) -> Vec<String> {
    let comparable = |line: &str| {
        // The width of a table's column depends on the numbers in it.
        let words: Vec<&str> = line.split_whitespace().collect();
        let line = words.join(" ");
        let line = NUMBER.replace_all(&line, "#");
        DURATION.replace_all(&line, "<duration>").into_owned()
    };
    text.lines().map(comparable).filter(|line| !line.is_empty()).collect()
}

/// Whether `items` follow `pattern`, in which a gap stands for any number of items.
fn matches_with_gaps<T>(
    pattern: &[T],
    items: &[T],
    is_gap: impl Fn(&T) -> bool,
    is_same: impl Fn(&T, &T) -> bool,
) -> bool {
    // Entry `n` says whether the pattern so far can account for exactly the first `n` items.
    let mut reached = vec![false; items.len() + 1];
    reached[0] = true;
    for part in pattern {
        let mut next = vec![false; items.len() + 1];
        for count in (0..=items.len()).filter(|count| reached[*count]) {
            if is_gap(part) {
                next[count..].fill(true);
                break;
            }
            if items.get(count).is_some_and(|item| is_same(part, item)) {
                next[count + 1] = true;
            }
        }
        reached = next;
    }
    reached[items.len()]
}

#[cfg(test)]
mod tests;
