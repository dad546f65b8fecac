//! Compresses the text of sites for the clients that take it so (RFC 9110, section 12.5.3).

use std::io::{self, Write as _};

use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;

/// The smallest file that is compressed. A smaller one fits one packet anyway.
const MIN_COMPRESSED_BYTES: u64 = 1_024;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Encoding {
    Plain,
    Gzip,
}

impl Encoding {
    /// Chooses the encoding of a response. `accepted` is the request's header `Accept-Encoding`.
    pub(crate) fn choose(accepted: &str, content_type: &str, bytes: u64) -> Self {
        let is_worth_it = bytes >= MIN_COMPRESSED_BYTES && is_compressible(content_type);
        if is_worth_it && accepted.split(',').any(accepts_gzip) { Self::Gzip } else { Self::Plain }
    }

    /// Encodes a file's content. Compression takes some milliseconds of processor time for each megabyte.
    pub(crate) fn encode(self, plain: Bytes) -> io::Result<Bytes> {
        if self == Self::Plain {
            return Ok(plain);
        }
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(&plain)?;
        // The cache counts the length, so the buffer must not be larger.
        Ok(encoder.finish()?.into_boxed_slice().into())
    }
}

/// Whether a content type is worth compressing. Pictures, films, fonts for the web and archives are compressed already.
fn is_compressible(content_type: &str) -> bool {
    content_type.starts_with("text/")
        || ["json", "xml", "javascript", "wasm"].iter().any(|format| content_type.ends_with(format))
}

/// Whether an item of `Accept-Encoding` accepts gzip. A weight of zero refuses a coding.
fn accepts_gzip(item: &str) -> bool {
    let (coding, weight) = item.split_once(';').unwrap_or((item, "q=1"));
    let weight = weight.split_once('=').and_then(|(_, number)| number.trim().parse::<f32>().ok());
    coding.trim().eq_ignore_ascii_case("gzip") && weight.is_some_and(|weight| weight > 0.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_text_is_compressed_and_only_for_a_client_that_takes_it() {
        for (accepted, content_type, bytes, expected) in [
            ("gzip, deflate, br", "text/html; charset=utf-8", 5_000, Encoding::Gzip),
            ("br;q=1.0, GZIP ; Q=0.5", "image/svg+xml", 5_000, Encoding::Gzip),
            ("gzip;q=0", "text/html", 5_000, Encoding::Plain),
            ("br", "text/html", 5_000, Encoding::Plain),
            ("", "text/html", 5_000, Encoding::Plain),
            ("gzip", "image/png", 5_000, Encoding::Plain),
            ("gzip", "text/html", 500, Encoding::Plain),
        ] {
            assert_eq!(
                Encoding::choose(accepted, content_type, bytes),
                expected,
                "{accepted} {content_type}"
            );
        }
    }
}
