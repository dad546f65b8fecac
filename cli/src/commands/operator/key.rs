//! Files of an operator's BLS key: `iono operator key` makes them, and `register` opens them (SP-14, SP-46).

use std::path::{Path, PathBuf};

use alloy::primitives::hex;
use iono_bls::SecretKey;
use iono_client::{Error, ErrorContext, ErrorKind, Result};
use iono_identity::{Passphrase, PassphraseSource, bls_keystore};
use serde::Serialize;

use crate::context::Context;
use crate::keys;
use crate::output::Report;

/// Default path of a BLS key's passphrase: beside the keystore.
fn passphrase_path(keystore: &Path) -> PathBuf {
    keystore.with_extension("passphrase")
}

#[derive(Serialize)]
struct KeyCreated<'a> {
    file: &'a Path,
    passphrase_file: &'a Path,
    public_key: &'a str,
}

pub(super) async fn create(context: &Context, out: &Path) -> Result<Report> {
    let file = passphrase_path(out);
    // This comes before the passphrase is created. Otherwise a new passphrase file could end up beside an existing key
    // that it does not open.
    if out.exists() || file == out {
        let what = if out.exists() { "is there already" } else { "is where its passphrase would go" };
        return Err(Error::new(
            ErrorKind::Setup,
            format!("cannot keep the key in {}: it {what}", out.display()),
        )
        .hint("keys are never overwritten: choose another name, such as operator-bls.json"));
    }
    if !file.exists() {
        keys::create_passphrase(&file)?;
        context.output.note(&format!("made a random passphrase in {}", file.display()));
    }
    let secret = bls_keystore::create(out, &read_passphrase(&file)?).await;
    let secret =
        secret.or_fail(ErrorKind::Setup, format_args!("cannot keep the key in {}", out.display()))?;
    context.output.note(&format!("wrote {}: keep a copy of both files", out.display()));
    let public = hex::encode_prefixed(secret.public_key().to_bytes());
    let result = KeyCreated { file: out, passphrase_file: &file, public_key: &public };
    Ok(Report::new(&result, &public))
}

fn read_passphrase(file: &Path) -> Result<Passphrase> {
    PassphraseSource::File(file.to_owned()).read().or_hint(
        ErrorKind::Setup,
        "cannot read the BLS key's passphrase",
        "name its file with --bls-passphrase-file",
    )
}

pub(super) async fn open(file: &Path, passphrase: Option<PathBuf>) -> Result<SecretKey> {
    let doing = format!("cannot open {}", file.display());
    // Checked without a passphrase: a wallet's key is not a BLS key.
    bls_keystore::public_key(file).or_hint(
        ErrorKind::Setup,
        &doing,
        "`iono operator key` makes a BLS key",
    )?;
    let default = || std::path::absolute(passphrase_path(file)).unwrap_or_else(|_| passphrase_path(file));
    let passphrase = read_passphrase(&passphrase.unwrap_or_else(default))?;
    bls_keystore::open(file, &passphrase).await.or_hint(
        ErrorKind::Setup,
        doing,
        "is it the right passphrase file? --bls-passphrase-file names another",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_passphrase_lies_beside_the_key() {
        assert_eq!(
            passphrase_path(Path::new("/a/operator-bls.json")),
            Path::new("/a/operator-bls.passphrase")
        );
    }
}
