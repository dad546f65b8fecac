//! Files of `NAME=value` in the format of the Compose specification. Messages never quote a line, since it may hold
//! a password.

use std::collections::BTreeMap;

use crate::diagnostic::Diagnostic;
use crate::interpolate::{Lookup, interpolate};
use crate::limits::MAX_FILE_BYTES;
use crate::rules;
use crate::secret::Secret;
use crate::text::decode_text;
use crate::yaml::Position;

/// Largest number of variables in one file. A project's `.env` may serve several services.
const MAX_VARIABLES: usize = 1_024;
const BLANKS: [char; 2] = [' ', '\t'];

/// The content of an env file.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct EnvFile {
    /// The variables by name. If a name appears twice, the last value counts.
    pub variables: BTreeMap<String, Secret>,
    /// The lines that use a variable which is not set.
    pub warnings: Vec<Diagnostic>,
}

/// How values are written.
#[derive(Clone, Copy)]
pub(crate) enum Syntax {
    /// With quotes, comments and variables.
    Compose,
    /// All that follows the `=` is the value.
    Raw,
}

impl EnvFile {
    /// Reads a file in UTF-8 or UTF-16. `lookup` gives the variables of the tenant's environment, for `$NAME` and for
    /// a name without a value.
    ///
    /// # Errors
    /// The first line that cannot be read.
    pub fn parse(bytes: &[u8], lookup: &dyn Fn(&str) -> Option<String>) -> Result<Self, Diagnostic> {
        Self::parse_as(Syntax::Compose, bytes, lookup)
    }

    pub(crate) fn parse_as(syntax: Syntax, bytes: &[u8], lookup: Lookup<'_>) -> Result<Self, Diagnostic> {
        if bytes.len() > MAX_FILE_BYTES {
            return Err(Position::START.error(format!("an env file has at most {MAX_FILE_BYTES} bytes")));
        }
        let text = decode_text(bytes)?.replace("\r\n", "\n").replace('\r', "\n");
        let mut file = Self::default();
        let mut lines = text.lines().enumerate();
        while let Some((index, line)) = lines.next() {
            let position = Position::at(index + 1, 1);
            let line = line.trim_start();
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let Some((name, written)) = line.split_once('=') else {
                let name = checked_name(without_comment(line), position)?;
                file.variables.extend(lookup(name).map(|value| (name.to_owned(), Secret::new(value))));
                continue;
            };
            let name = checked_name(name, position)?;
            let template = match syntax {
                Syntax::Raw => written.replace('$', "$$"),
                Syntax::Compose => template(written, lines.by_ref().map(|(_, line)| line))
                    .map_err(|why| position.error(why))?,
            };
            file.set(name, &template, position, lookup).map_err(|why| position.error(why))?;
        }
        Ok(file)
    }

    /// Fills in the variables that `template` refers to, and stores the result under `name`. A variable of the tenant's
    /// environment takes precedence over one from an earlier line of the file.
    fn set(
        &mut self,
        name: &str,
        template: &str,
        position: Position,
        lookup: Lookup<'_>,
    ) -> Result<(), String> {
        let of_earlier_line = |name: &str| Some(self.variables.get(name)?.expose().to_owned());
        let value = interpolate(template, &|name| lookup(name).or_else(|| of_earlier_line(name)))?;
        rules::text(&value.text)?;
        if !value.unset.is_empty() {
            self.warnings.push(position.warning(format!(
                "the value of {name} uses a variable that is not set; in single quotes a `$` stays as it is"
            )));
        }
        self.variables.insert(name.to_owned(), Secret::new(value.text));
        if self.variables.len() > MAX_VARIABLES {
            return Err(format!("an env file has at most {MAX_VARIABLES} variables"));
        }
        Ok(())
    }
}

fn checked_name(written: &str, position: Position) -> Result<&str, Diagnostic> {
    let exported = written.strip_prefix("export").filter(|rest| rest.starts_with(BLANKS));
    let name = exported.unwrap_or(written).trim();
    match rules::env_name(name) {
        Ok(()) => Ok(name),
        Err(_) => Err(position.error("a line is NAME=value, with letters, digits, _, - and . in the name")),
    }
}

fn without_comment(text: &str) -> &str {
    let comment =
        text.match_indices('#').map(|(index, _)| index).find(|index| text[..*index].ends_with(BLANKS));
    text[..comment.unwrap_or(text.len())].trim()
}

/// Removes the quotes and escapes from a written value. The result is a template for [`interpolate`]: `$NAME` is still
/// a variable there, and a literal dollar sign is `$$`. A quoted value may go on in the `further` lines.
fn template<'t>(
    written: &'t str,
    mut further: impl Iterator<Item = &'t str>,
) -> Result<String, &'static str> {
    let mut characters = written.trim_start().chars();
    let Some(quote @ ('"' | '\'')) = characters.next() else {
        return Ok(without_comment(written).to_owned());
    };
    let mut value = String::new();
    loop {
        match characters.next() {
            None => {
                characters = further.next().ok_or("the quote of this value is never closed")?.chars();
                value.push('\n');
            }
            Some('\\') => match characters.clone().next().and_then(|next| unescaped(quote, next)) {
                Some(meaning) => {
                    value.push_str(meaning);
                    characters.next();
                }
                None => value.push('\\'),
            },
            Some('$') if quote == '\'' => value.push_str("$$"),
            Some(character) if character == quote => break,
            Some(character) => value.push(character),
        }
    }
    let rest = characters.as_str().trim_start();
    if rest.is_empty() || rest.starts_with('#') {
        Ok(value)
    } else {
        Err("only a comment may follow the closing quote")
    }
}

/// What a backslash and a character mean within this kind of quotes.
fn unescaped(quote: char, character: char) -> Option<&'static str> {
    match (quote, character) {
        ('\'', '\'') => Some("'"),
        ('\'', '\\') => Some("\\\\"),
        ('"', '"') => Some("\""),
        ('"', '\\') => Some("\\"),
        ('"', '$') => Some("$$"),
        ('"', 'n') => Some("\n"),
        ('"', 'r') => Some("\r"),
        ('"', 't') => Some("\t"),
        _ => None,
    }
}
