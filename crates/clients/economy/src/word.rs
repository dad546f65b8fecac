//! Short names, which the contracts store in a word.

use alloy::primitives::B256;
use iono_client::governance::one_line;
use iono_client::{Error, ErrorKind, Result};

/// Encodes a name in small letters, so that a name has one spelling.
pub fn from_name(name: &str) -> Result<B256> {
    let name = name.trim().to_lowercase();
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    if !is_plain || !(1..=32).contains(&name.len()) {
        return Err(Error::new(ErrorKind::Usage, format!("`{}` is no name", one_line(&name)))
            .hint("a name has up to 32 letters, digits and dashes"));
    }
    Ok(B256::right_padding_from(name.as_bytes()))
}

/// Decodes a name. It is escaped, since a stranger may have chosen it.
#[must_use]
pub fn to_name(word: B256) -> String {
    one_line(String::from_utf8_lossy(word.as_slice()).trim_end_matches('\0'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_has_one_spelling_and_one_line() {
        assert_eq!(to_name(from_name(" DDoS ").unwrap()), "ddos");
        assert!(["", "two words", "ü", &"a".repeat(33)].iter().all(|name| from_name(name).is_err()));
        assert_eq!(to_name(B256::right_padding_from(b"a\n\x1b[8m")), r"a\n\u{1b}[8m");
    }
}
