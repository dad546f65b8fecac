//! Keys for the names of files. A key is Unicode, and a file's name can be any bytes.
//!
//! Each byte that is no UTF-8 becomes a character for private use, and a header marks the object as escaped. Only the
//! keys of marked objects are converted back, so a valid name that happens to have such characters stays as it is.

use std::ffi::OsString;
use std::os::unix::ffi::{OsStrExt as _, OsStringExt as _};
use std::path::{Path, PathBuf};

/// The header that marks an object whose key stands for other bytes.
pub(super) const ESCAPED_HEADER: &str = "x-amz-meta-iono-escaped-key";
/// The character for a byte is this plus the byte. Only bytes from 0x80 on can be invalid.
const FIRST_ESCAPE: u32 = 0xf700;

/// A path as a part of a key.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct KeyText {
    pub(super) text: String,
    pub(super) is_escaped: bool,
}

/// The text of a path in a key. It is `None` for a path that has both invalid bytes and the characters that stand for
/// them.
pub(super) fn key_of(path: &Path) -> Option<KeyText> {
    if let Some(text) = path.to_str() {
        return Some(KeyText { text: text.to_owned(), is_escaped: false });
    }
    let mut text = String::new();
    for chunk in path.as_os_str().as_bytes().utf8_chunks() {
        text += chunk.valid();
        text.extend(
            chunk.invalid().iter().filter_map(|byte| char::from_u32(FIRST_ESCAPE + u32::from(*byte))),
        );
    }
    (unescape(&text) == path).then_some(KeyText { text, is_escaped: true })
}

/// The path for a part of a marked object's key. It has no slash, dot or zero that the text lacks.
pub(super) fn unescape(text: &str) -> PathBuf {
    let mut bytes = Vec::new();
    for character in text.chars() {
        let offset = u32::from(character).checked_sub(FIRST_ESCAPE);
        match offset.and_then(|offset| u8::try_from(offset).ok()).filter(|byte| !byte.is_ascii()) {
            Some(byte) => bytes.push(byte),
            None => bytes.extend(character.encode_utf8(&mut [0; 4]).bytes()),
        }
    }
    OsString::from_vec(bytes).into()
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    fn path_of(bytes: &[u8]) -> PathBuf {
        OsString::from_vec(bytes.to_vec()).into()
    }

    #[test]
    fn any_name_comes_back_from_its_key() {
        let mut random = StdRng::seed_from_u64(1);
        for _ in 0..2_000 {
            let path = path_of(&random.random::<[u8; 6]>());
            let key = key_of(&path).unwrap();
            let restored = if key.is_escaped { unescape(&key.text) } else { PathBuf::from(key.text) };
            assert_eq!(restored.as_os_str(), path.as_os_str());
        }
    }

    #[test]
    fn only_invalid_bytes_are_escaped() {
        let key = |text: &str, is_escaped| Some(KeyText { text: text.to_owned(), is_escaped });
        assert_eq!(key_of(&path_of(b"d\xc3\xada/caf\xe9")), key("día/caf\u{f7e9}", true));
        assert_eq!(key_of(Path::new("caf\u{f7e9}")), key("caf\u{f7e9}", false));
        assert_eq!(key_of(&path_of(&["\u{f7e9}".as_bytes(), b"\xe9"].concat())), None);
        assert_eq!(unescape("\u{f72e}\u{f72e}\u{f72f}"), Path::new("\u{f72e}\u{f72e}\u{f72f}"));
    }
}
