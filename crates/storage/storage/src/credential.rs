//! All that a machine needs to use one vault, in one line of text.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use alloy_primitives::{Address, B256, hex};
use iono_client::{Error, ErrorKind, Result};
use iono_vault::{SigningKey, VaultSecrets, decode, encode};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use crate::naming::{abbreviates, salt_of};

/// The beginning of the line, by which scanners for leaked secrets can find it.
const PREFIX: &str = "iono-vault-credential:";
/// The mark with which editors on Windows begin a file. It stays when the file's content becomes a variable.
const BYTE_ORDER_MARK: char = '\u{feff}';
/// The length of a credential's checksum. A machine with a mistyped secret would write commits that nobody else can
/// decrypt.
const CHECKSUM_BYTES: usize = 8;

/// Reads and writes one vault. It has no say over the vault's fund, settings or undo time, and cannot be revoked.
#[derive(Clone)]
pub struct Credential {
    pub(crate) record: Record,
    /// The key that reads a locked vault. Only the machine with the wallet's key has it, and it is no part of the text.
    pub(crate) owners_reader: Option<Arc<SigningKey>>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Record {
    /// The chain's id, and the address of its `UsageBook`.
    pub(crate) book: (u64, Address),
    pub(crate) fund: B256,
    /// The hash of the vault's name.
    pub(crate) salt: B256,
    pub(crate) secrets: VaultSecrets,
}

impl Credential {
    /// The id of the vault, and of its fund.
    #[must_use]
    pub fn vault(&self) -> B256 {
        self.record.fund
    }

    /// Whether this is the vault's name, or stands for the id of its fund.
    #[must_use]
    pub fn is_for(&self, name: &str) -> bool {
        salt_of(name) == self.record.salt || abbreviates(name, self.record.fund)
    }

    /// Returns the credential as one line, which contains the secrets.
    #[must_use]
    pub fn to_text(&self) -> Zeroizing<String> {
        let record = Zeroizing::new(encode(&self.record));
        let digits = Zeroizing::new(hex::encode(&*record));
        Zeroizing::new([PREFIX, digits.as_str(), &hex::encode(checksum(&record))].concat())
    }

    fn parse(line: &str) -> Option<Self> {
        let digits = line.trim_start_matches(BYTE_ORDER_MARK).trim().strip_prefix(PREFIX)?;
        let bytes = Zeroizing::new(hex::decode(digits).ok()?);
        let (record, stated_checksum) = bytes.split_last_chunk()?;
        if checksum(record) != *stated_checksum {
            return None;
        }
        Some(Self { record: decode(record).ok()?, owners_reader: None })
    }
}

fn checksum(record: &[u8]) -> [u8; CHECKSUM_BYTES] {
    let mut sum = [0; CHECKSUM_BYTES];
    blake3::Hasher::new().update(record).finalize_xof().fill(&mut sum);
    sum
}

impl FromStr for Credential {
    type Err = Error;

    /// Parses a credential. The error quotes nothing of the text, since that is secret.
    fn from_str(line: &str) -> Result<Self> {
        Self::parse(line).ok_or_else(|| {
            let fault = if line.trim().is_empty() { "empty" } else { "incomplete or damaged" };
            Error::new(ErrorKind::Setup, format!("the vault's credential is {fault}")).hint(format!(
                "give the whole line that `iono storage credential` has written, which begins with `{PREFIX}`"
            ))
        })
    }
}

impl fmt::Debug for Credential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credential").field("vault", &self.vault()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use iono_client::PrivateKeySigner;

    use super::*;

    fn credential() -> Credential {
        let wallet = PrivateKeySigner::from_bytes(&B256::repeat_byte(1)).unwrap();
        let book = (1, Address::repeat_byte(2));
        let fund = B256::repeat_byte(0xab);
        let salt = salt_of("photos");
        let secrets = VaultSecrets::derive(&wallet, book, fund, salt);
        Credential { record: Record { book, fund, salt, secrets }, owners_reader: None }
    }

    #[test]
    fn a_line_is_read_back_as_editors_save_it() {
        let line = credential().to_text();
        let read: Credential = format!("\u{feff}{}\r\n", line.as_str()).parse().unwrap();
        assert_eq!(read.to_text(), line);
        assert_eq!(["photos", "ABABABAB", "default"].map(|name| read.is_for(name)), [true, true, false]);
    }

    #[test]
    fn a_line_with_any_wrong_or_missing_character_is_refused_and_not_quoted() {
        let line = credential().to_text();
        for position in 1..line.len() {
            let (before, rest) = line.split_at(position);
            let mut damaged = vec![before.to_owned()];
            damaged.extend(["", "0", "1", " ", "é"].map(|other| [before, other, &rest[1..]].concat()));
            for text in damaged.iter().filter(|text| **text != *line) {
                let failure = text.parse::<Credential>().unwrap_err();
                assert_eq!(failure.message, "the vault's credential is incomplete or damaged");
            }
        }
    }
}
