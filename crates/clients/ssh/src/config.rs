//! The files with which OpenSSH connects to a lease: the key of the SSH server that `iono` runs on the tenant's
//! machine, a `known_hosts` with that key, and a configuration entry for each host.

use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_files::OWNER_ONLY;
use russh::keys::PrivateKey;
use russh::keys::ssh_key::LineEnding;
use russh::keys::ssh_key::private::Ed25519Keypair;

/// The user name that stands for the image's own user.
pub(crate) const IMAGE_USER: &str = "default";
/// The name of the server's key in `known_hosts`. Every host is served by the same local server, so all share one key.
const KEY_ALIAS: &str = "iono";

/// A replica as a host of OpenSSH.
#[derive(Debug, Clone)]
pub struct Host {
    /// The host's name, such as `iono-12`.
    pub name: String,
    /// Who commands run as; the image's user if `None`.
    pub user: Option<String>,
    /// The program that serves SSH on its standard input and output, and its arguments.
    pub proxy_command: Vec<String>,
}

/// The folder of these files.
#[derive(Debug, Clone)]
pub struct SshFolder(PathBuf);

impl SshFolder {
    /// The folder at an absolute path. It is created at its first use.
    #[must_use]
    pub fn new(path: PathBuf) -> Self {
        Self(path)
    }

    /// The server's key, which is made at its first use.
    ///
    /// # Errors
    /// If the folder cannot be read or written.
    pub fn host_key(&self) -> Result<PrivateKey> {
        let path = self.0.join("host_key");
        let load = || {
            if !path.exists() {
                DirBuilder::new().recursive(true).mode(0o700).create(self.0.join("hosts"))?;
                let key = PrivateKey::from(Ed25519Keypair::from_seed(&rand::random()));
                let text = key.to_openssh(LineEnding::LF).map_err(io::Error::other)?;
                match iono_files::create_new(&path, OWNER_ONLY, text.as_bytes()) {
                    // Another process was faster, and its key counts.
                    Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                    created => created?,
                }
            }
            PrivateKey::from_openssh(std::fs::read(&path)?).map_err(io::Error::other)
        };
        load().or_hint(
            ErrorKind::Setup,
            format_args!("cannot use {}", path.display()),
            "if it is damaged, delete it",
        )
    }

    /// The options of OpenSSH for a host, as lines of its configuration.
    ///
    /// # Errors
    /// As [`SshFolder::host_key`], and for a word that the configuration cannot hold.
    pub fn options(&self, host: &Host) -> Result<Vec<String>> {
        let key =
            self.host_key()?.public_key().to_openssh().or_fail(ErrorKind::Setup, "cannot encode the key")?;
        let known_hosts = self.0.join("known_hosts");
        write(&known_hosts, &format!("{KEY_ALIAS} {key}\n"))?;

        // OpenSSH gives `ProxyCommand` to a shell, so each word is quoted. It also expands `%`, which is therefore
        // doubled.
        let words =
            host.proxy_command.iter().map(|word| Ok(format!("'{}'", one_line(word)?.replace('\'', r"'\''"))));
        Ok(vec![
            format!("User {}", quoted(host.user.as_deref().unwrap_or(IMAGE_USER))?),
            format!("ProxyCommand {}", words.collect::<Result<Vec<_>>>()?.join(" ").replace('%', "%%")),
            format!("HostKeyAlias {KEY_ALIAS}"),
            format!("UserKnownHostsFile {}", quoted(&known_hosts.to_string_lossy().replace('%', "%%"))?),
            "StrictHostKeyChecking yes".to_owned(),
            "UpdateHostKeys no".to_owned(),
        ])
    }

    /// Writes a host's entry, and makes the user's configuration include the entries. Returns the entry's file.
    ///
    /// # Errors
    /// As [`SshFolder::options`], and if the user's configuration cannot be changed.
    pub fn install(&self, host: &Host, user_config: &Path) -> Result<PathBuf> {
        let entry = self.0.join(format!("hosts/{}.conf", host.name));
        write(&entry, &format!("Host {}\n  {}\n", host.name, self.options(host)?.join("\n  ")))?;
        let include = format!("Include {}", quoted(&self.0.join("hosts/*.conf").to_string_lossy())?);
        let add = || {
            // The configuration is often a symbolic link. Its target is replaced, so that the link stays.
            let path = user_config.canonicalize().unwrap_or_else(|_| user_config.to_owned());
            let old = match std::fs::read(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
                read => read?,
            };
            if String::from_utf8_lossy(&old).lines().any(|line| line.trim() == include) {
                return Ok(());
            }
            path.parent()
                .map(|folder| DirBuilder::new().recursive(true).mode(0o700).create(folder))
                .transpose()?;
            // The `Include` goes first in the file. Below a `Host` line it would count for that host only.
            iono_files::replace(&path, OWNER_ONLY, &[include.as_bytes(), b"\n\n", &old].concat())
        };
        let doing = format_args!("cannot change {}", user_config.display());
        add().or_hint(ErrorKind::Setup, doing, format_args!("make this its first line: {include}"))?;
        Ok(entry)
    }
}

fn write(path: &Path, text: &str) -> Result<()> {
    let folder = path.parent().map(std::fs::create_dir_all).transpose();
    let written = folder.and_then(|_| iono_files::replace(path, OWNER_ONLY, text.as_bytes()));
    written.or_fail(ErrorKind::Setup, format_args!("cannot write {}", path.display()))
}

fn one_line(word: &str) -> Result<&str> {
    if word.contains(char::is_control) {
        return Err(Error::new(
            ErrorKind::Usage,
            format!("OpenSSH's configuration cannot hold `{}`", word.escape_debug()),
        ));
    }
    Ok(word)
}

fn quoted(word: &str) -> Result<String> {
    Ok(format!("\"{}\"", one_line(word)?.replace('\\', r"\\").replace('"', "\\\"")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn openssh_reads_the_entry_and_the_users_own_hosts() {
        let dir = tempfile::tempdir().unwrap();
        let folder = SshFolder::new(dir.path().join("it's my ssh"));
        let config = dir.path().join("config");
        std::fs::write(dir.path().join("settings"), "Host mine\n  Port 2222\n").unwrap();
        std::os::unix::fs::symlink("settings", &config).unwrap();
        let host = Host {
            name: "iono-1".into(),
            user: None,
            proxy_command: vec!["iono".into(), "100% it's".into()],
        };
        for _ in 0..2 {
            folder.install(&host, &config).unwrap();
        }
        assert!(config.is_symlink());
        assert_eq!(std::fs::read_to_string(&config).unwrap().matches("Include").count(), 1);
        let settings = |host: &str| {
            let output =
                std::process::Command::new("ssh").arg("-F").arg(&config).args(["-G", host]).output().unwrap();
            String::from_utf8(output.stdout).unwrap()
        };
        assert!(
            settings("iono-1").contains(r"proxycommand 'iono' '100%% it'\''s'"),
            "{}",
            settings("iono-1")
        );
        assert!(settings("mine").contains("port 2222") && !settings("mine").contains("proxycommand"));
        let injected = Host { user: Some("a\nProxyCommand b".into()), ..host };
        assert_eq!(folder.options(&injected).unwrap_err().kind, ErrorKind::Usage);
    }
}
