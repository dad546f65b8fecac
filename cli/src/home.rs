//! IONO_HOME: configuration, keystore, client certificates, and the records of leases, jobs, vaults and passes.
//! docs/reference/cli.md says under "State" which of them cannot be restored.
//!
//! On a devnet, the configuration and all records are those of its tenant, which are deleted with the devnet. The
//! keystore is always the user's own, so that no key of theirs goes with it.

use std::path::{Path, PathBuf};

use iono_client::spending_keys::SpendingKey;
use iono_client::store::DirectoryStore;
use iono_client::{AddressBook, Error, ErrorContext, ErrorKind, Result};
use serde::{Deserialize, Serialize};
use url::Url;

/// The default homes, below the user's folder.
const ROOT_ON_LINUX: &str = ".config/iono";
const ROOT_ON_MACOS: &str = "Library/Application Support/iono";

/// `config.toml`. Unknown keys are refused, so that a typing error is reported.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Config {
    /// RPC URLs of the chain; the first that answers is used.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) rpc: Vec<Url>,
    /// Address book of the contracts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) address_book: Option<PathBuf>,
    /// Keystore file of the default key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) keystore: Option<PathBuf>,
    /// Escrow wallet used when a command names none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) wallet: Option<u64>,
    /// Payment token used when a command names none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) token: Option<String>,
}

/// The folder and the paths of the files in it.
#[derive(Debug, Clone)]
pub(crate) struct Home {
    /// The folder of the configuration and the records: the user's own, or that of the devnet's tenant.
    root: PathBuf,
    /// The folder that the user has named, or the default one.
    own_root: PathBuf,
}

/// What a command's options say about the network to use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NetworkChoice {
    /// The options have `--devnet`.
    Devnet,
    /// The options have `--rpc` or `--address-book`.
    Named,
    None,
}

/// Whether a command is meant for the devnet. A devnet never takes over from a configuration unless it is asked for.
fn uses_devnet(choice: NetworkChoice, has_configuration: bool, has_devnet: bool) -> bool {
    match choice {
        NetworkChoice::Devnet => true,
        NetworkChoice::Named => false,
        NetworkChoice::None => has_devnet && !has_configuration,
    }
}

/// `$XDG_CONFIG_HOME/iono`, or the system's place for a program's files in the user's folder.
fn default_root() -> Result<PathBuf> {
    let config_folder = std::env::var_os("XDG_CONFIG_HOME").map(PathBuf::from);
    if let Some(folder) = config_folder.filter(|folder| folder.is_absolute()) {
        return Ok(folder.join("iono"));
    }
    let Some(user_folder) = std::env::home_dir() else {
        return Err(
            Error::new(ErrorKind::Setup, "no home folder is known").hint("set IONO_HOME or give --home")
        );
    };
    Ok(root_in(&user_folder, cfg!(target_os = "macos")))
}

/// The default home below the user's folder. A home at the place of Linux counts on macOS too, so that keys which came
/// along with a user's files are found.
fn root_in(user_folder: &Path, is_macos: bool) -> PathBuf {
    let as_on_linux = user_folder.join(ROOT_ON_LINUX);
    if is_macos && !as_on_linux.exists() { user_folder.join(ROOT_ON_MACOS) } else { as_on_linux }
}

impl Home {
    /// The given folder, or the default one.
    pub(crate) fn find(given: Option<&Path>) -> Result<Self> {
        let root = match given {
            Some(path) => path.to_owned(),
            None => default_root()?,
        };
        let root = std::path::absolute(&root).or_fail(ErrorKind::Setup, "cannot find IONO_HOME")?;
        Ok(Self { own_root: root.clone(), root })
    }

    /// Turns to the devnet's tenant if the command is meant for the devnet.
    pub(crate) fn for_network(self, choice: NetworkChoice) -> Result<Self> {
        let tenant_home = self.devnet_tenant();
        if !uses_devnet(choice, self.config_file().exists(), tenant_home.is_some()) {
            return Ok(self);
        }
        let Some(root) = tenant_home else {
            return Err(
                Error::new(ErrorKind::Setup, "there is no devnet yet").hint("`iono devnet` starts one")
            );
        };
        Ok(Self { root, ..self })
    }

    #[cfg(feature = "devnet")]
    pub(crate) fn devnet(&self) -> iono_devnet::Devnet {
        iono_devnet::Devnet::in_home(&self.own_root)
    }

    fn devnet_tenant(&self) -> Option<PathBuf> {
        cfg_select! {
            feature = "devnet" => self.devnet().tenant_home(),
            _ => None,
        }
    }

    /// Whether the configuration and the records are those of the devnet's tenant.
    pub(crate) fn is_on_devnet(&self) -> bool {
        self.root != self.own_root
    }

    /// The file with the passphrase of the key that the devnet has made for its tenant.
    pub(crate) fn devnet_passphrase(&self) -> Option<PathBuf> {
        self.is_on_devnet().then(|| self.root.join("passphrase"))
    }

    #[cfg(feature = "ssh")]
    pub(crate) fn own_root(&self) -> &Path {
        &self.own_root
    }

    #[cfg(any(feature = "vaults", feature = "vpn"))]
    pub(crate) fn root(&self) -> &Path {
        &self.root
    }

    #[cfg(feature = "ssh")]
    pub(crate) fn ssh(&self) -> iono_ssh::SshFolder {
        iono_ssh::SshFolder::new(self.root.join("ssh"))
    }

    #[cfg(feature = "jobs")]
    pub(crate) fn jobs(&self) -> iono_jobs::JobStore {
        iono_jobs::JobStore::new(self.root.join("jobs"))
    }

    /// The folder that has one folder for each service.
    #[cfg(feature = "services")]
    pub(crate) fn services(&self) -> PathBuf {
        self.root.join("services")
    }

    pub(crate) fn config_file(&self) -> PathBuf {
        self.root.join("config.toml")
    }

    pub(crate) fn keystore(&self) -> PathBuf {
        self.own_root.join("keystore")
    }

    pub(crate) fn passphrase(&self) -> PathBuf {
        self.own_root.join("passphrase")
    }

    /// The file with the secret of a spending key's signer. Keys of other owners and markets may have the same name.
    pub(crate) fn spending_key_file(&self, key: &SpendingKey) -> PathBuf {
        let contract = alloy::hex::encode(&key.contract()[..4]);
        self.root.join(format!("spending-keys/{}-{}-{contract}.key", key.name(), key.chain_id()))
    }

    /// Client certificates and manifests of leases.
    pub(crate) fn store(&self) -> DirectoryStore {
        DirectoryStore::new(&self.root)
    }

    /// The cache of what took many requests to read from the chain.
    pub(crate) fn cache(&self) -> PathBuf {
        self.root.join("cache")
    }

    /// The first manifest, which `iono init NETWORK` writes.
    pub(crate) fn starter_manifest(&self) -> PathBuf {
        self.root.join("hello.yaml")
    }

    /// An address book that `iono init` has found by an address, a URL or a network file.
    pub(crate) fn address_book(&self, book: &AddressBook) -> PathBuf {
        self.root.join(format!("markets/{}-{:#x}.json", book.chain_id, book.escrow))
    }

    /// The page that opens the portal in the browser.
    #[cfg(feature = "portal")]
    pub(crate) fn portal_link(&self) -> PathBuf {
        self.root.join("portal.html")
    }

    /// The configuration; defaults when there is none yet.
    pub(crate) fn config(&self) -> Result<Config> {
        let path = self.config_file();
        if !path.exists() {
            return Ok(Config::default());
        }
        let text = iono_private_files::read_text(&path, ErrorKind::Setup)?;
        toml::from_str(&text).map_err(|error: toml::de::Error| {
            // The line itself is not shown: the URL of an RPC may contain a key.
            let line = error.span().map_or(1, |span| 1 + text[..span.start].matches('\n').count());
            let what = format!("{}, line {line}, is not valid: {}", path.display(), error.message());
            Error::new(ErrorKind::Setup, what).hint(
                "known keys are rpc, address_book, keystore, wallet and token; `iono init` writes a good one",
            )
        })
    }

    /// Replaces the configuration.
    pub(crate) fn save(&self, config: &Config) -> Result<()> {
        let text = toml::to_string(config).or_fail(ErrorKind::Setup, "cannot write the configuration")?;
        iono_private_files::write_private(&self.config_file(), text.as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn macos_has_its_own_place_unless_there_is_a_home_from_linux() {
        let user_folder = tempfile::tempdir().unwrap();
        let user_folder = user_folder.path();
        let on_linux = user_folder.join(".config/iono");
        assert_eq!(root_in(user_folder, false), on_linux);
        assert_eq!(root_in(user_folder, true), user_folder.join("Library/Application Support/iono"));

        std::fs::create_dir_all(&on_linux).unwrap();
        assert_eq!(root_in(user_folder, true), on_linux);
    }

    #[test]
    fn a_saved_configuration_is_read_back() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::find(Some(dir.path())).unwrap();
        assert_eq!(home.config().unwrap(), Config::default());
        let config = Config {
            rpc: vec!["http://127.0.0.1:8545".parse().unwrap()],
            address_book: Some("/tmp/book.json".into()),
            wallet: Some(7),
            token: Some("USD".into()),
            ..Config::default()
        };
        home.save(&config).unwrap();
        assert_eq!(home.config().unwrap(), config);
    }

    #[test]
    fn the_devnet_is_used_when_it_is_asked_for_or_nothing_else_is_known() {
        // The choice, whether there is a configuration, whether there is a devnet, and whether it is used.
        let cases = [
            (NetworkChoice::None, false, true, true),
            (NetworkChoice::None, true, true, false),
            (NetworkChoice::None, false, false, false),
            (NetworkChoice::Named, false, true, false),
            (NetworkChoice::Devnet, true, true, true),
        ];
        for (choice, has_configuration, has_devnet, expected) in cases {
            assert_eq!(uses_devnet(choice, has_configuration, has_devnet), expected, "{choice:?}");
        }
    }

    #[test]
    fn unknown_keys_are_refused() {
        let dir = tempfile::tempdir().unwrap();
        let home = Home::find(Some(dir.path())).unwrap();
        std::fs::write(home.config_file(), "tokn = \"USD\"\n").unwrap();
        let failure = home.config().unwrap_err();
        assert!(failure.message.contains("tokn"), "{}", failure.message);
        assert!(failure.hint.unwrap().contains("known keys"));
    }
}
