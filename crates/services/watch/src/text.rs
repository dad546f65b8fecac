//! The parts of messages that others have written, and times.

use iono_client::time::format_timestamp;
use iono_time::Timestamp;

/// Keeps a message's text and remedy together within the 2,000 characters that Discord accepts.
const MAX_FOREIGN_CHARACTERS: usize = 900;

/// Makes a text that may quote a provider, an indexer or an RPC harmless: one short line that mentions nobody in a chat.
pub(crate) fn foreign(text: &str) -> String {
    let harmless = |character: char| match character {
        '@' => '＠',
        // These change the direction of the text around them.
        '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => ' ',
        _ if character.is_control() || character.is_whitespace() => ' ',
        _ => character,
    };
    shorten(text, MAX_FOREIGN_CHARACTERS).chars().map(harmless).collect()
}

/// At most so many characters of a text, with a mark if there were more.
pub(crate) fn shorten(text: &str, max_characters: usize) -> String {
    if text.chars().nth(max_characters).is_none() {
        return text.to_owned();
    }
    text.chars().take(max_characters.saturating_sub(1)).chain(['…']).collect()
}

/// Formats a time, such as `2027-01-01T06:00:00Z`.
pub(crate) fn date(time: Timestamp) -> String {
    format_timestamp(time.as_secs().saturating_mul(1_000))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn foreign_text_is_one_short_line_without_mentions() {
        assert_eq!(foreign("a\nresolved: b\u{1b}[2J\u{202e}\0 @everyone"), "a resolved: b [2J   ＠everyone");
        assert_eq!(foreign(&"ü".repeat(900)), "ü".repeat(900));
        assert_eq!(foreign(&"ü".repeat(901)), format!("{}…", "ü".repeat(899)));
    }
}
