//! The names that tenants give to leases and spending keys.

use iono_error::{Error, ErrorKind, Result};

const MAX_NAME_BYTES: usize = 63;

/// Refuses a name that could be taken for a number, an option or a path.
pub fn check_name(name: &str) -> Result<()> {
    let begins_with_letter = name.starts_with(|first: char| first.is_ascii_alphabetic());
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    if begins_with_letter && is_plain && name.len() <= MAX_NAME_BYTES {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Usage, format!("`{name}` cannot be a name")).hint(format!(
        "begin with a letter, and use at most {MAX_NAME_BYTES} letters, digits, `-`, `_` and `.`"
    )))
}
