//! Reads keystore files in the spellings of other tools: ethers writes `Crypto`, some tools prefix hex with `0x` or
//! omit the id. Errors never quote the file, since a wrong file may contain a key in clear text.

use std::num::NonZeroU32;
use std::path::Path;

use alloy::hex;
use serde_json::{Map, Value};

use crate::sealed_key::{DERIVED_KEY_BYTES, Derivation, SealedKey};
use crate::{IdentityError, private_file};

/// Maximum memory for deriving a key, in bytes. Common tools use up to 256 MiB.
const MAX_MEMORY: u64 = 1 << 30;
/// Maximum number of rounds for deriving a key. Common tools use a quarter of a million.
const MAX_ROUNDS: u32 = 1 << 24;
/// Maximum of scrypt's memory times its number of passes, in bytes. The time of a derivation grows with it.
const MAX_SCRYPT_WORK: u64 = 16 * MAX_MEMORY;
/// Scrypt fills `n` times `r` blocks of this size (RFC 7914).
const SCRYPT_BLOCK_BYTES: u64 = 128;
const TOO_COSTLY: &str = "deriving its key takes more memory or time than any known tool asks for";

/// The fields of a keystore, with names in lower case.
pub(crate) struct KeystoreFile {
    fields: Map<String, Value>,
    what: String,
}

impl KeystoreFile {
    pub(crate) fn read(path: &Path) -> Result<Self, IdentityError> {
        let what = path.display().to_string();
        match serde_json::from_str(&private_file::read_any_encoding(path)?) {
            Ok(Value::Object(fields)) => Ok(Self { fields: lowercase_names(fields), what }),
            _ => Err(IdentityError::invalid(what, "it is no keystore: expected a JSON object")),
        }
    }

    /// A top-level field.
    pub(crate) fn field(&self, name: &str) -> Option<&Value> {
        self.fields.get(&name.to_lowercase())
    }

    /// The text of a top-level field.
    pub(crate) fn named(&self, field: &str) -> Option<&str> {
        self.field(field)?.as_str()
    }

    /// The encrypted key, with all that its decryption needs.
    pub(crate) fn sealed_key(&self) -> Result<SealedKey, IdentityError> {
        self.checked().map_err(|why| IdentityError::invalid(&self.what, why))
    }

    fn checked(&self) -> Result<SealedKey, String> {
        let version = self.fields.get("version");
        if version.and_then(number) != Some(3) {
            return Err("it is no keystore of version 3 (Web3 secret storage)".to_owned());
        }
        let crypto = object_field(&self.fields, "crypto")?;
        let params = object_field(crypto, "kdfparams")?;
        if text_field(crypto, "cipher")? != "aes-128-ctr" {
            return Err("its cipher is not aes-128-ctr".to_owned());
        }
        let salt = hex_field(params, "salt")?;
        let derivation = match text_field(crypto, "kdf")?.as_str() {
            "scrypt" => scrypt_derivation(params)?,
            "pbkdf2" => pbkdf2_derivation(params)?,
            _ => return Err("its key is derived neither by scrypt nor by pbkdf2".to_owned()),
        };
        if positive_field(params, "dklen")?.get() as usize != DERIVED_KEY_BYTES {
            return Err(format!("its derived key has not {DERIVED_KEY_BYTES} bytes"));
        }
        Ok(SealedKey {
            derivation,
            salt,
            iv: array_field(object_field(crypto, "cipherparams")?, "iv")?,
            ciphertext: array_field(crypto, "ciphertext")?,
            mac: array_field(crypto, "mac")?,
        })
    }
}

fn scrypt_derivation(params: &Map<String, Value>) -> Result<Derivation, String> {
    let cost = positive_field(params, "n")?.get();
    let block_size = positive_field(params, "r")?.get();
    let passes = positive_field(params, "p")?.get();
    if !cost.is_power_of_two() {
        return Err("its scrypt parameter `n` is no power of two".to_owned());
    }
    let blocks = u64::from(cost) * u64::from(block_size);
    let memory = blocks.saturating_mul(SCRYPT_BLOCK_BYTES);
    let work = memory.saturating_mul(u64::from(passes));
    if memory > MAX_MEMORY || work > MAX_SCRYPT_WORK {
        return Err(TOO_COSTLY.to_owned());
    }
    let params = scrypt::Params::new(cost.ilog2() as u8, block_size, passes);
    params.map(Derivation::Scrypt).map_err(|_| "its scrypt parameters do not fit together".to_owned())
}

fn pbkdf2_derivation(params: &Map<String, Value>) -> Result<Derivation, String> {
    if text_field(params, "prf")? != "hmac-sha256" {
        return Err("its pbkdf2 does not use hmac-sha256".to_owned());
    }
    let rounds = positive_field(params, "c")?;
    if rounds.get() > MAX_ROUNDS {
        return Err(TOO_COSTLY.to_owned());
    }
    Ok(Derivation::Pbkdf2 { rounds })
}

/// Converts all field names to lower case, at any depth.
fn lowercase_names(fields: Map<String, Value>) -> Map<String, Value> {
    let value = |value| match value {
        Value::Object(inner) => Value::Object(lowercase_names(inner)),
        other => other,
    };
    fields.into_iter().map(|(name, inner)| (name.to_lowercase(), value(inner))).collect()
}

fn invalid_field(name: &str) -> String {
    format!("its field `{name}` is missing or not what it should be")
}

fn object_field<'a>(fields: &'a Map<String, Value>, name: &str) -> Result<&'a Map<String, Value>, String> {
    fields.get(name).and_then(Value::as_object).ok_or_else(|| invalid_field(name))
}

fn text_field(fields: &Map<String, Value>, name: &str) -> Result<String, String> {
    fields
        .get(name)
        .and_then(Value::as_str)
        .map(|word| word.trim().to_lowercase())
        .ok_or_else(|| invalid_field(name))
}

/// Parses a number. Some tools write numbers as text or as `3.0`.
fn number(value: &Value) -> Option<u64> {
    let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    text.trim().trim_end_matches(".0").parse().ok()
}

fn positive_field(fields: &Map<String, Value>, name: &str) -> Result<NonZeroU32, String> {
    let found = fields.get(name).and_then(number);
    let fitting = found.and_then(|count| u32::try_from(count).ok());
    fitting.and_then(NonZeroU32::new).ok_or_else(|| invalid_field(name))
}

/// Reads a hex field, with or without `0x`.
fn hex_field(fields: &Map<String, Value>, name: &str) -> Result<Vec<u8>, String> {
    hex::decode(text_field(fields, name)?).map_err(|_| invalid_field(name))
}

/// Reads a hex field of a fixed length.
fn array_field<const BYTES: usize>(fields: &Map<String, Value>, name: &str) -> Result<[u8; BYTES], String> {
    hex_field(fields, name)?.try_into().map_err(|_| invalid_field(name))
}
