//! The key `format`, which chooses the format of a function's definition.

use serde::Deserialize;

use super::Text;

/// The values of `format`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "Text")]
pub(crate) enum FormatChoice {
    First,
    Second,
    /// The second format, unless the function has the first already or its providers need the first.
    Auto,
}

impl TryFrom<Text> for FormatChoice {
    type Error = String;

    fn try_from(text: Text) -> Result<Self, String> {
        match text.0.as_str() {
            "1" => Ok(Self::First),
            "2" => Ok(Self::Second),
            "auto" => Ok(Self::Auto),
            other => Err(format!("`format`: write 1, 2 or auto, not `{}`", other.escape_debug())),
        }
    }
}
