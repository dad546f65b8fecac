//! `slark init`: writes the configuration, and makes the hot key and the BLS key beside it.

use std::fmt;
use std::path::{Path, PathBuf};

use alloy::primitives::{Address, hex};
use anyhow::{Context as _, Result, ensure};
use iono_daemon::keys;
use iono_identity::{Passphrase, bls_keystore, keystore};
use serde::Serialize;

/// The commented configuration.
pub(crate) const TEMPLATE: &str = include_str!("../../../deploy/slark.toml");
/// Folder of the template's files.
const FOLDER: &str = "/etc/ionosphere";

/// What there is after `slark init`.
#[derive(Debug, Serialize)]
pub(crate) struct Initialised {
    config: PathBuf,
    /// Address of the hot key, which pays for gas.
    hot_key: Option<Address>,
    /// Keystore of the BLS key, to register the operator.
    bls_key: PathBuf,
    /// The public BLS key in EIP-2537's encoding.
    public_key: String,
}

/// Writes the configuration to `config` and makes the keys that its folder lacks.
pub(crate) async fn run(config: &Path, force: bool) -> Result<Initialised> {
    let config = std::path::absolute(config)?;
    let folder = config.parent().context("the configuration needs a folder")?;
    ensure!(
        force || !config.exists(),
        "{} is there already: --force replaces it and keeps the keys",
        config.display()
    );
    std::fs::create_dir_all(folder).with_context(|| format!("cannot make {}", folder.display()))?;

    let hot_key = folder.join("slark-key.json");
    if !hot_key.exists() {
        keystore::create(&hot_key, &passphrase_beside(&hot_key)?).await?;
    }
    let bls_key = folder.join("slark-bls.json");
    if !bls_key.exists() {
        bls_keystore::create(&bls_key, &passphrase_beside(&bls_key)?).await?;
    }
    let text = TEMPLATE.replace(FOLDER, &folder.display().to_string());
    iono_files::replace(&config, iono_files::OWNER_ONLY, text.as_bytes())
        .with_context(|| format!("cannot write {}", config.display()))?;
    let public_key = hex::encode_prefixed(bls_keystore::public_key(&bls_key)?.to_bytes());
    Ok(Initialised { config, hot_key: keystore::address(&hot_key)?, bls_key, public_key })
}

/// The passphrase in the file beside a keystore; a random one is written if there is none.
fn passphrase_beside(keystore: &Path) -> Result<Passphrase> {
    keys::read_or_create_passphrase(&keystore.with_extension("passphrase"))
}

impl fmt::Display for Initialised {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "wrote {}; the keys are beside it: keep a copy of them", self.config.display())?;
        write!(f, "next: `slark setup` completes the configuration and registers the operator")
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use iono_daemon::settings::Settings as _;

    use super::*;
    use crate::config::Config;

    #[tokio::test]
    async fn the_written_configuration_opens_the_new_keys() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("new/slark.toml");
        let made = run(&path, false).await.unwrap();
        let config = Config::load(&path, [], &[]).unwrap();
        assert_eq!(Some(config.keys().open().await.unwrap().address()), made.hot_key);
        let secret = config.open_operator_key().await.unwrap();
        assert_eq!(hex::encode_prefixed(secret.public_key().to_bytes()), made.public_key);
        for file in std::fs::read_dir(folder.path().join("new")).unwrap() {
            let file = file.unwrap();
            assert_eq!(
                file.metadata().unwrap().permissions().mode() & 0o777,
                iono_files::OWNER_ONLY,
                "{file:?}"
            );
        }

        let refused = run(&path, false).await.unwrap_err().to_string();
        assert!(refused.contains("--force"), "{refused}");
        let again = run(&path, true).await.unwrap();
        assert_eq!((again.hot_key, again.public_key), (made.hot_key, made.public_key), "keys stay");
    }
}
