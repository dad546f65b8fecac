//! The reader's own values, which are all that a test may replace in a page.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use anyhow::{Context as _, Result, ensure};
use regex::Regex;

static PLACEHOLDER: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\bYOUR(_[A-Z0-9]+)+\b").expect("the pattern is valid"));

/// The signs that addresses, URLs and paths need. The shell splits no word at them.
const PLAIN_SIGNS: &str = "-_.,:/@%+=#[]";

#[derive(Default)]
pub(super) struct Values(BTreeMap<String, String>);

impl Values {
    /// A value is one plain word, so that a test cannot use it to add an option or a command that the page lacks.
    pub(super) fn set(&mut self, name: &str, value: &str) -> Result<()> {
        let is_placeholder = PLACEHOLDER.find(name).is_some_and(|found| found.as_str() == name);
        ensure!(
            is_placeholder,
            "`{name}` cannot be replaced: a page marks the reader's values as YOUR_SOMETHING"
        );
        ensure!(is_plain_word(value), "the value of {name} has to be one word without shell syntax");
        self.0.insert(name.to_owned(), value.to_owned());
        Ok(())
    }

    /// The text with a value in the place of each `YOUR_SOMETHING`.
    pub(super) fn fill(&self, text: &str) -> Result<String> {
        let mut filled = String::new();
        let mut copied_until = 0;
        for placeholder in PLACEHOLDER.find_iter(text) {
            let name = placeholder.as_str();
            let value = self.0.get(name).with_context(|| format!("the test gives no value for {name}"))?;
            filled.push_str(&text[copied_until..placeholder.start()]);
            filled.push_str(value);
            copied_until = placeholder.end();
        }
        filled.push_str(&text[copied_until..]);
        Ok(filled)
    }
}

fn is_plain_word(value: &str) -> bool {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || PLAIN_SIGNS.contains(letter);
    !value.is_empty() && !value.starts_with(['-', '#']) && value.chars().all(is_plain)
}

#[cfg(test)]
mod tests;
