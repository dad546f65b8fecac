//! Decodes text files in UTF-8 and UTF-16.

use crate::diagnostic::Diagnostic;
use crate::yaml::Position;

/// Decodes UTF-8 or UTF-16, as the YAML standard requires. A byte order mark is removed.
///
/// # Errors
/// A [`Diagnostic`] with the position of the first byte that is in neither encoding.
pub fn decode_text(bytes: &[u8]) -> Result<String, Diagnostic> {
    match bytes {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => {
            Err(Position::START.error("the text is in UTF-32; save it as UTF-8"))
        }
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        // Manifests begin with an ASCII character, so without a mark its zero byte identifies UTF-16.
        [1..=u8::MAX, 0, ..] => utf16(bytes, u16::from_le_bytes),
        [0, 1..=u8::MAX, ..] => utf16(bytes, u16::from_be_bytes),
        _ => utf8(bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes)),
    }
}

/// See [`decode_text`].
///
/// # Errors
/// As [`decode_text`].
#[deprecated(note = "renamed to decode_text")]
pub fn decode(bytes: &[u8]) -> Result<String, Diagnostic> {
    decode_text(bytes)
}

fn utf8(bytes: &[u8]) -> Result<String, Diagnostic> {
    let broken = |why: std::str::Utf8Error| {
        let good = &bytes[..why.valid_up_to()];
        let line = good.iter().filter(|byte| **byte == b'\n').count() + 1;
        let start = good.iter().rposition(|byte| *byte == b'\n').map_or(0, |newline| newline + 1);
        let column = String::from_utf8_lossy(&good[start..]).chars().count() + 1;
        let position = Position::at(line, column);
        position.error("this character is in an encoding that nothing names; save the file as UTF-8")
    };
    std::str::from_utf8(bytes).map(str::to_owned).map_err(broken)
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, Diagnostic> {
    let (units, rest) = bytes.as_chunks::<2>();
    let text: Result<String, _> = char::decode_utf16(units.iter().map(|pair| unit(*pair))).collect();
    match text {
        Ok(text) if rest.is_empty() => Ok(text),
        _ => Err(Position::START.error("the text is in UTF-16 and damaged; save it as UTF-8")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_encoding_gives_the_same_text() {
        let text = "größe: 1\r\nname: 🚀\n";
        let wide = |mark: &[u8], bytes: fn(u16) -> [u8; 2]| {
            [mark.to_vec(), text.encode_utf16().flat_map(bytes).collect()].concat()
        };
        for bytes in [
            text.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", text.as_bytes()].concat(),
            wide(b"\xff\xfe", u16::to_le_bytes),
            wide(b"\xfe\xff", u16::to_be_bytes),
            wide(b"", u16::to_le_bytes),
            wide(b"", u16::to_be_bytes),
        ] {
            assert_eq!(decode_text(&bytes).unwrap(), text, "{bytes:?}");
        }
        assert_eq!(decode_text(b"").unwrap(), "");
    }

    #[test]
    fn other_encodings_are_refused_with_their_place() {
        let latin = decode_text(b"a: 1\nb: gr\xf6\xdfe\n").unwrap_err();
        assert_eq!((latin.line, latin.column), (2, 6));
        assert!(latin.message.contains("save the file as UTF-8"), "{latin}");
        assert!(decode_text(b"\xff\xfea\0b").unwrap_err().message.contains("UTF-16 and damaged"));
        assert!(decode_text(b"\xff\xfe\0\0a\0\0\0").unwrap_err().message.contains("UTF-32"));
    }
}
