//! How a manifest names an image that its tenant uploads: `uploaded.invalid/image@sha256:…`, with the digest of the
//! image's configuration. That document lists the digests of the layers, so the manifest's hash covers every byte.

use std::fmt;
use std::str::FromStr;

use alloy_primitives::hex;
use serde::{Deserialize, Serialize};

/// The beginning of the name of every uploaded image. RFC 2606 reserves `.invalid`, so a provider that takes this for a
/// registry finds none.
const IMAGE_PREFIX: &str = "uploaded.invalid/image@";

/// The SHA-256 of a blob, written as `sha256:` and 64 hexadecimal digits in lower case.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct BlobDigest(pub [u8; 32]);

/// A text is not a [`BlobDigest`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a digest is `sha256:` and 64 hexadecimal digits in lower case")]
pub struct BadDigest;

impl BlobDigest {
    /// The name of the uploaded image whose configuration has this digest.
    #[must_use]
    pub fn image_name(self) -> String {
        format!("{IMAGE_PREFIX}{self}")
    }

    /// The digest in the name of an uploaded image; `None` for any other image.
    #[must_use]
    pub fn of_image_name(image: &str) -> Option<Self> {
        image.strip_prefix(IMAGE_PREFIX)?.parse().ok()
    }

    /// The digits without `sha256:`.
    #[must_use]
    pub fn hex(self) -> String {
        hex::encode(self.0)
    }
}

impl fmt::Display for BlobDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sha256:{}", self.hex())
    }
}

impl fmt::Debug for BlobDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl FromStr for BlobDigest {
    type Err = BadDigest;

    fn from_str(text: &str) -> Result<Self, BadDigest> {
        let digits = text.strip_prefix("sha256:").ok_or(BadDigest)?;
        let digest = Self(hex::decode_to_array(digits).map_err(|_| BadDigest)?);
        // The decoder also takes capitals and `0x`.
        if digest.hex() == digits { Ok(digest) } else { Err(BadDigest) }
    }
}

impl TryFrom<String> for BlobDigest {
    type Error = BadDigest;

    fn try_from(text: String) -> Result<Self, BadDigest> {
        text.parse()
    }
}

impl From<BlobDigest> for String {
    fn from(digest: BlobDigest) -> Self {
        digest.to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_uploaded_image_has_one_name_which_every_manifest_may_use() {
        let digest = BlobDigest([0xab; 32]);
        let name = digest.image_name();
        assert_eq!(crate::rules::image(&name), Ok(()));
        assert_eq!(BlobDigest::of_image_name(&name), Some(digest));
        for other in [
            name.replace("abab", "ABAB"),
            name.replace(':', ":0x"),
            name.replace("invalid", "example"),
            format!("{name}ab"),
            digest.to_string(),
        ] {
            assert_eq!(BlobDigest::of_image_name(&other), None, "{other}");
        }
    }
}
