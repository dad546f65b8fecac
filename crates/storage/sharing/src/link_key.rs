//! A link's key, the header that it seals, and the URL that carries it. The indexer never sees the key.

use std::fmt;
use std::str::FromStr;

use alloy_primitives::{B256, Bytes};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use iono_vault::{FormatError, MAX_OBJECT_BYTES, PartCipher};
use sha2::{Digest as _, Sha256};
use url::Url;

use crate::id::Id;

const HEADER_VERSION: u8 = 1;
/// The header is sealed as the block with this number, which no block of the content has.
const HEADER_BLOCK: u64 = 1 << 63;
/// A header has a byte for the version, eight for the size, and the name filled up with zeros.
const HEADER_BYTES: usize = 1 + 8 + Header::MAX_NAME_BYTES;
pub(crate) const SEALED_HEADER_BYTES: usize = PartCipher::sealed_bytes(HEADER_BYTES as u64) as usize;
/// Ends the name in the header of a folder's archive. No file's name has a slash, and a program that knows no folders
/// saves the archive as `NAME_.tar`.
const FOLDER_SUFFIX: &str = "/.tar";

/// What a recipient learns before a download. With the size, a download that was cut short is noticed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Header {
    /// The file's name, which is any text that the sender chose.
    pub name: String,
    /// The number of plain bytes.
    pub size: u64,
}

impl Header {
    /// Largest length of a file's name.
    pub const MAX_NAME_BYTES: usize = 255;

    /// Refuses a name that a header cannot have.
    pub fn check_name(name: &str) -> Result<(), FormatError> {
        if name.is_empty() || name.len() > Self::MAX_NAME_BYTES || name.contains('\0') {
            return Err(FormatError::Invalid("a file's name has 1 to 255 bytes, and no zero"));
        }
        Ok(())
    }

    /// The header of a folder, whose [archive](crate::archive) has so many bytes. A long name is cut.
    #[must_use]
    pub fn of_folder(name: &str, size: u64) -> Self {
        let end = name.floor_char_boundary(Self::MAX_NAME_BYTES - FOLDER_SUFFIX.len());
        let name = if name.is_empty() { "folder" } else { &name[..end] };
        Self { name: format!("{name}{FOLDER_SUFFIX}"), size }
    }

    /// The folder's name as the sender chose it, or `None` if the link has a file.
    #[must_use]
    pub fn folder_name(&self) -> Option<&str> {
        self.name.strip_suffix(FOLDER_SUFFIX).filter(|name| !name.is_empty())
    }

    /// The name of the file or folder, as one visible entry of the recipient's folder.
    #[must_use]
    pub fn file_name(&self) -> String {
        let name = self.folder_name().unwrap_or(&self.name).replace(is_unsafe_in_file_name, "_");
        // A leading dot would hide the file, and a leading hyphen would make its name an option.
        match name.strip_prefix(['.', '-']) {
            Some(rest) => format!("_{rest}"),
            None => name,
        }
    }
}

fn is_unsafe_in_file_name(character: char) -> bool {
    let is_separator = matches!(character, '/' | '\\' | ':');
    // These change the direction of text, and so can disguise an extension.
    let is_directional = matches!(character, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    character.is_control() || is_separator || is_directional
}

/// Encrypts one link's copy and its header.
#[derive(Clone, PartialEq, Eq)]
pub struct LinkKey(pub [u8; 32]);

impl LinkKey {
    /// Shows the indexer that a request comes from somebody with the key. It is the SHA-256 of the URL's fragment.
    #[must_use]
    pub fn proof(&self) -> B256 {
        B256::from_slice(&Sha256::digest(self.fragment()))
    }

    /// What the indexer keeps to check the proof.
    #[must_use]
    pub fn verifier(&self) -> B256 {
        Self::verifier_of(self.proof())
    }

    /// The verifier of the key that gave this proof.
    #[must_use]
    pub fn verifier_of(proof: B256) -> B256 {
        B256::new(blake3::derive_key("ionosphere link verifier 1", &proof[..]))
    }

    /// Encrypts the header; a key may seal only one. All sealed headers have the same length.
    pub fn seal(&self, header: &Header) -> Result<Bytes, FormatError> {
        Header::check_name(&header.name)?;
        let mut block = vec![HEADER_VERSION];
        block.extend(header.size.to_be_bytes());
        block.extend(header.name.as_bytes());
        block.resize(HEADER_BYTES, 0);
        PartCipher::new(&self.0).seal(HEADER_BLOCK, &mut block);
        Ok(block.into())
    }

    /// Decrypts a header.
    pub fn open(&self, sealed: &[u8]) -> Result<Header, FormatError> {
        let damaged = || FormatError::Invalid("the link's key is wrong, or its header is damaged");
        if sealed.len() != SEALED_HEADER_BYTES {
            return Err(damaged());
        }
        let plain = PartCipher::new(&self.0).open(HEADER_BLOCK, sealed.to_vec()).map_err(|_| damaged())?;
        let (&version, rest) = plain.split_first().ok_or_else(damaged)?;
        if version != HEADER_VERSION {
            return Err(FormatError::Version(version));
        }
        let (size, padded_name) = rest.split_first_chunk().ok_or_else(damaged)?;
        let size = u64::from_be_bytes(*size);
        let name = String::from_utf8_lossy(padded_name).trim_end_matches('\0').to_owned();
        if size > MAX_OBJECT_BYTES || name.is_empty() {
            return Err(damaged());
        }
        Ok(Header { name, size })
    }

    fn fragment(&self) -> String {
        BASE64_URL_SAFE_NO_PAD.encode(self.0)
    }
}

/// A link as its recipient gets it: `ORIGIN/l/ID#KEY`. Browsers do not send the fragment.
#[derive(Clone, PartialEq, Eq)]
pub struct LinkUrl {
    /// Where the indexer serves links.
    pub origin: Url,
    /// Names the link.
    pub id: Id,
    /// Decrypts the link's header and copy.
    pub key: LinkKey,
}

impl LinkUrl {
    fn parse(text: &str) -> Option<Self> {
        let url = Url::parse(text.trim()).ok()?;
        if !matches!(url.scheme(), "http" | "https") {
            return None;
        }
        let id = url.path().strip_prefix("/l/")?.parse().ok()?;
        let key_bytes = BASE64_URL_SAFE_NO_PAD.decode(url.fragment()?).ok()?;
        let key = LinkKey(key_bytes.try_into().ok()?);
        let origin = url.origin().ascii_serialization().parse().ok()?;
        Some(Self { origin, id, key })
    }
}

impl FromStr for LinkUrl {
    type Err = FormatError;

    fn from_str(text: &str) -> Result<Self, FormatError> {
        Self::parse(text)
            .ok_or(FormatError::Invalid("a link is written https://HOST/l/ID#KEY; copy all of it"))
    }
}

impl fmt::Display for LinkUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/l/{}#{}", self.origin.origin().ascii_serialization(), self.id, self.key.fragment())
    }
}
