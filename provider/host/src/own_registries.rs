//! The tables `[[runtime.registry]]`: a mirror of a registry, and the provider's own login there.

use std::path::PathBuf;

use anyhow::{Context as _, Result, bail, ensure};
use iono_image_registry::OwnAccess;
use iono_runtime::{Credentials, Secret};
use serde::{Deserialize, Serialize};

/// How this provider fetches the public images of one registry.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OwnRegistry {
    /// The registry, as images name it: `docker.io`.
    pub host: String,
    /// A host that has copies of the registry's images, optionally with a path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mirror: Option<String>,
    /// The provider's user at the registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub username: Option<String>,
    /// The file with the password or token of `username`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_file: Option<PathBuf>,
}

/// Checks the tables and reads their passwords.
///
/// # Errors
/// When a table is wrong or a file cannot be read: the message names the key.
pub fn load(registries: &[OwnRegistry]) -> Result<Vec<OwnAccess>> {
    registries.iter().map(OwnRegistry::load).collect()
}

impl OwnRegistry {
    fn load(&self) -> Result<OwnAccess> {
        ensure!(
            can_begin_image_name(&self.host) && !self.host.contains('/'),
            "runtime.registry.host is not a host; write it as images do, such as docker.io"
        );
        ensure!(
            self.mirror.as_deref().is_none_or(can_begin_image_name),
            "runtime.registry.mirror of {} cannot begin an image's name; write cache.example or cache.example:5000/hub",
            self.host
        );
        Ok(OwnAccess { host: self.host.clone(), mirror: self.mirror.clone(), login: self.login()? })
    }

    fn login(&self) -> Result<Option<Credentials>> {
        let host = self.host.clone();
        match (&self.username, &self.password_file) {
            (None, None) => Ok(None),
            (Some(username), Some(file)) => {
                let password = iono_identity::read_secret(file)
                    .with_context(|| format!("runtime.registry.password_file of {host} cannot be read"))?;
                Ok(Some(Credentials {
                    host,
                    username: Secret::new(username),
                    password: Secret::new(password.trim()),
                }))
            }
            _ => bail!("runtime.registry of {host} needs both username and password_file, or neither"),
        }
    }
}

/// Whether engines take a name for a registry's host. Without a dot or a port, engines take the first part of a name
/// for a user of Docker Hub.
fn can_begin_image_name(text: &str) -> bool {
    let host = text.split('/').next().unwrap_or_default();
    let is_plain = text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "._-:/".contains(c));
    is_plain && host.contains(['.', ':']) && !text.split('/').any(str::is_empty)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_password_comes_from_its_file_and_mistakes_name_their_key() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("token");
        std::fs::write(&file, "pass-word\n").unwrap();
        let right = || OwnRegistry {
            host: "registry.example".to_owned(),
            mirror: Some("cache.example:5000/hub".to_owned()),
            username: Some("me".to_owned()),
            password_file: Some(file.clone()),
        };
        assert_eq!(right().load().unwrap().login.unwrap().password.expose(), "pass-word");
        for (wrong, key) in [
            (OwnRegistry { host: "registry.example/me".to_owned(), ..right() }, "host"),
            (OwnRegistry { mirror: Some("https://cache.example".to_owned()), ..right() }, "mirror"),
            (OwnRegistry { mirror: Some("cache".to_owned()), ..right() }, "mirror"),
            (OwnRegistry { username: None, ..right() }, "username"),
            (OwnRegistry { password_file: Some(folder.path().join("none")), ..right() }, "password_file"),
        ] {
            let error = wrong.load().unwrap_err().to_string();
            assert!(error.contains(key), "{error}");
        }
    }
}
