//! A link: what the indexer knows of it, and the key that only its URL has.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use alloy::primitives::{B256, Bytes};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use iono_vault::{DAY, FormatError, MAX_OBJECT_BYTES, PartCipher};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use url::Url;

use crate::content::Content;
use crate::id::Id;

const HEADER_VERSION: u8 = 1;
/// No block of the content has this number.
const HEADER_BLOCK: u64 = 1 << 63;
/// The version, the size, and the name filled up with zeros.
const HEADER_BYTES: usize = 1 + 8 + Header::MAX_NAME_BYTES;
const MAX_SEALED_KEY_BYTES: usize = 128;

/// What an owner gives the indexer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// A sealed [`Header`].
    pub header: Bytes,
    /// The link's key, sealed by the vault's, so that the owner can list names and URLs.
    pub sealed_key: Bytes,
    /// See [`LinkKey::verifier`].
    pub verifier: B256,
    /// The link's own copy.
    pub content: Content,
    /// How often it can be claimed.
    pub downloads: u32,
    /// Seconds until it expires.
    pub lifetime: u64,
}

impl Link {
    /// Of a link.
    pub const DOWNLOADS: RangeInclusive<u32> = 1..=10_000;
    /// Seconds.
    pub const LIFETIME: RangeInclusive<u64> = 1..=365 * DAY;
    /// Links of a vault that have a copy.
    pub const MAX_OPEN: usize = 1_000;
    /// Of its record.
    pub const MAX_BYTES: usize = 256 << 10;

    /// Its name in URLs.
    #[must_use]
    pub fn id(&self, vault: B256) -> Id {
        Id::derive("ionosphere link 1", vault, &self.verifier[..])
    }

    /// Refuses numbers outside the limits.
    pub fn check_terms(downloads: u32, lifetime: u64) -> Result<(), FormatError> {
        if !Self::DOWNLOADS.contains(&downloads) {
            Err(FormatError::Invalid("a link has 1 to 10,000 downloads"))
        } else if !Self::LIFETIME.contains(&lifetime) {
            Err(FormatError::Invalid("a link lasts from a second to 365 days"))
        } else {
            Ok(())
        }
    }

    /// Refuses a record that breaks a rule.
    pub fn check(&self) -> Result<(), FormatError> {
        Self::check_terms(self.downloads, self.lifetime)?;
        let is_valid = self.header.len() == HEADER_BYTES + 16
            && self.sealed_key.len() <= MAX_SEALED_KEY_BYTES
            && self.content.is_valid();
        if is_valid { Ok(()) } else { Err(FormatError::Invalid("the link's record is damaged")) }
    }
}

/// What a recipient learns before a download. With the size, a download that was cut short is noticed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Header {
    /// Any text that the sender chose.
    pub name: String,
    /// Plain bytes.
    pub size: u64,
}

impl Header {
    /// Of a name.
    pub const MAX_NAME_BYTES: usize = 255;

    /// Refuses a name that a header cannot have.
    pub fn check_name(name: &str) -> Result<(), FormatError> {
        let is_valid = (1..=Self::MAX_NAME_BYTES).contains(&name.len()) && !name.contains('\0');
        if is_valid {
            Ok(())
        } else {
            Err(FormatError::Invalid("a file's name has 1 to 255 bytes, and no zero"))
        }
    }

    /// The name as one visible file of a folder.
    #[must_use]
    pub fn file_name(&self) -> String {
        let is_unsafe = |c: char| {
            c.is_control()
                || matches!(c, '/' | '\\' | ':' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
        };
        let name = self.name.replace(is_unsafe, "_");
        name.strip_prefix(['.', '-']).map_or_else(|| name.clone(), |rest| format!("_{rest}"))
    }
}

/// Encrypts one link's copy and its header.
#[derive(Clone, PartialEq, Eq)]
pub struct LinkKey(pub [u8; 32]);

impl LinkKey {
    /// Shows the indexer that a request comes from somebody with the key: SHA-256 of the fragment.
    #[must_use]
    pub fn proof(&self) -> B256 {
        B256::from_slice(&Sha256::digest(self.fragment()))
    }

    /// What the indexer keeps to check the proof.
    #[must_use]
    pub fn verifier(&self) -> B256 {
        verifier_of(self.proof())
    }

    /// Encrypts the header; a key may seal only one. All have the same length.
    pub fn seal(&self, header: &Header) -> Result<Bytes, FormatError> {
        Header::check_name(&header.name)?;
        let mut block = [&[HEADER_VERSION][..], &header.size.to_be_bytes(), header.name.as_bytes()].concat();
        block.resize(HEADER_BYTES, 0);
        PartCipher::new(&self.0).seal(HEADER_BLOCK, &mut block);
        Ok(block.into())
    }

    /// Decrypts a header.
    pub fn open(&self, sealed: &[u8]) -> Result<Header, FormatError> {
        let damaged = || FormatError::Invalid("the link's key is wrong, or its header is damaged");
        if sealed.len() != HEADER_BYTES + 16 {
            return Err(damaged());
        }
        let plain = PartCipher::new(&self.0).open(HEADER_BLOCK, sealed.to_vec()).map_err(|_| damaged())?;
        let (size, name) = plain[1..].split_first_chunk().ok_or_else(damaged)?;
        let name = String::from_utf8_lossy(name).trim_end_matches('\0').to_owned();
        match (plain[0], u64::from_be_bytes(*size)) {
            (HEADER_VERSION, size @ ..=MAX_OBJECT_BYTES) if !name.is_empty() => Ok(Header { name, size }),
            (HEADER_VERSION, _) => Err(damaged()),
            (version, _) => Err(FormatError::Version(version)),
        }
    }

    fn fragment(&self) -> String {
        BASE64_URL_SAFE_NO_PAD.encode(self.0)
    }
}

pub(crate) fn verifier_of(proof: B256) -> B256 {
    B256::new(blake3::derive_key("ionosphere link verifier 1", &proof[..]))
}

/// `ORIGIN/l/ID#KEY`. Browsers do not send the fragment.
#[derive(Clone, PartialEq, Eq)]
pub struct LinkUrl {
    /// Of the indexer's links.
    pub origin: Url,
    /// Names the link.
    pub id: Id,
    /// Decrypts it.
    pub key: LinkKey,
}

impl FromStr for LinkUrl {
    type Err = FormatError;

    fn from_str(text: &str) -> Result<Self, FormatError> {
        let read = || {
            let url = Url::parse(text.trim()).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
            Some(Self {
                id: url.path().strip_prefix("/l/")?.parse().ok()?,
                key: LinkKey(BASE64_URL_SAFE_NO_PAD.decode(url.fragment()?).ok()?.try_into().ok()?),
                origin: url.origin().ascii_serialization().parse().ok()?,
            })
        };
        read().ok_or(FormatError::Invalid("a link is written https://HOST/l/ID#KEY; copy all of it"))
    }
}

impl fmt::Display for LinkUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/l/{}#{}", self.origin.origin().ascii_serialization(), self.id, self.key.fragment())
    }
}
