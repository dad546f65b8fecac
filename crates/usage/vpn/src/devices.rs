//! Adds and removes the devices of a pass. Their private keys and names stay on this machine.

use alloy::primitives::{B256, FixedBytes};
use aws_lc_rs::agreement::{PrivateKey, X25519};
use iono_client::{Error, ErrorContext as _, ErrorKind, Result};
use iono_metered::peer::{PATIENCE, Peer};
use rcgen::{KeyPair, PKCS_ECDSA_P256_SHA256};
use reqwest::Method;
use serde::Serialize;
use ts_rs::TS;

use crate::pass::Pass;
use crate::profile::{Profile, Protocol, Secret};
use crate::terms::Mode;
use crate::wire::{Access, Cipher, Credential};

const MAX_NAME_CHARS: usize = 64;
/// The id of the device that `socks` has while it runs.
pub(crate) const SOCKS_DEVICE: u32 = 0;

/// A device in a list.
#[derive(Debug, Clone, Serialize, TS)]
pub struct DeviceRow {
    /// As the user has named it; its number if this machine has no file for it.
    pub name: String,
    /// `None` without that file.
    pub protocol: Option<Protocol>,
}

impl Pass {
    /// Makes keys, and gives the exit what it needs to recognise them.
    pub async fn add_device(&self, name: &str, protocol: Protocol) -> Result<Profile> {
        let name = check_name(name)?;
        if self.record.terms.mode == Mode::Verified {
            return Err(Error::new(
                ErrorKind::Usage,
                "a stock client cannot sign the bills of a verified pass",
            )
            .hint("use `iono vpn socks`, or buy a pass without --verified"));
        } else if self.devices()?.iter().any(|(_, profile)| profile.name == name) {
            return Err(Error::new(ErrorKind::Usage, format!("the pass has a device {name:?}"))
                .hint("`iono vpn device show` prints its profile again"));
        }
        let (id, (secret, credential)) = (rand::random_range(1..=u32::MAX), make_keys(protocol)?);
        let access = self.register(id, &credential).await?;
        let profile = Profile::new(name, protocol, self.record.endpoint.address(), &secret, &access)?;
        self.folder.write(&file_of(id), &profile)?;
        Ok(profile)
    }

    /// What [`Pass::add_device`] has returned.
    pub fn profile(&self, name: &str) -> Result<Profile> {
        let found = self.devices()?.into_iter().find(|(_, profile)| profile.name == name.trim());
        found.map(|(_, profile)| profile).ok_or_else(|| no_device(name))
    }

    /// When this returns, the exit has ended its connections.
    pub async fn remove_device(&self, name: &str) -> Result<()> {
        self.refuse_dry_run()?;
        let id = match self.devices()?.into_iter().find(|(_, profile)| profile.name == name.trim()) {
            Some((id, _)) => id,
            None => {
                let usage = self.usage().await.map_err(|refusal| self.failure(&refusal))?;
                usage.devices.into_iter().find(|id| id.to_string() == name).ok_or_else(|| no_device(name))?
            }
        };
        self.unregister(id).await?;
        self.folder.remove(&file_of(id))
    }

    pub(crate) async fn register(&self, id: u32, credential: &Credential) -> Result<Access> {
        self.refuse_dry_run()?;
        let ask = async {
            self.usage().await?;
            Peer::json(self.request(Method::PUT, &format!("/devices/{id}")).json(credential), PATIENCE).await
        };
        ask.await.map_err(|refusal| self.failure(&refusal))
    }

    pub(crate) async fn unregister(&self, id: u32) -> Result<()> {
        let removed = Peer::json(self.request(Method::DELETE, &format!("/devices/{id}")), PATIENCE).await;
        removed.map_err(|refusal| self.failure(&refusal))
    }

    /// Those of this machine, and then those that only the exit has.
    pub(crate) fn device_rows(&self, at_exit: &[u32]) -> Result<Vec<DeviceRow>> {
        let own = self.devices()?;
        let others =
            at_exit.iter().filter(|id| **id != SOCKS_DEVICE && own.iter().all(|(known, _)| known != *id));
        let rows =
            own.iter().map(|(_, one)| DeviceRow { name: one.name.clone(), protocol: Some(one.protocol) });
        Ok(rows.chain(others.map(|id| DeviceRow { name: id.to_string(), protocol: None })).collect())
    }

    fn devices(&self) -> Result<Vec<(u32, Profile)>> {
        let mut found: Vec<(u32, Profile)> = Vec::new();
        for name in self.folder.names()? {
            let id = name.strip_prefix("device-").and_then(|rest| rest.strip_suffix(".json")?.parse().ok());
            if let Some(id) = id {
                found.extend(self.folder.read(&name)?.map(|profile| (id, profile)));
            }
        }
        found.sort_by(|(_, one), (_, other)| one.name.cmp(&other.name));
        Ok(found)
    }

    fn refuse_dry_run(&self) -> Result<()> {
        if self.client.is_dry_run() {
            return Err(Error::new(ErrorKind::Usage, "devices need no transaction, so there is no dry run"));
        }
        Ok(())
    }
}

fn make_keys(protocol: Protocol) -> Result<(Secret, Credential)> {
    let (mut secret, cannot) = (B256::random(), "cannot make a key");
    let password = |cipher| (Secret::Password(cipher, secret), Credential::Shadowsocks { cipher, secret });
    Ok(match protocol {
        Protocol::Shadowsocks => password(Cipher::Chacha20),
        Protocol::Shadowsocks2022 => password(Cipher::Aes2022),
        Protocol::Wireguard => {
            // As `wg genkey` writes it.
            (secret[0], secret[31]) = (secret[0] & 248, secret[31] & 127 | 64);
            let private =
                PrivateKey::from_private_key(&X25519, &secret[..]).or_fail(ErrorKind::Failed, cannot)?;
            let public = private.compute_public_key().or_fail(ErrorKind::Failed, cannot)?;
            (Secret::Wireguard(secret), Credential::Wireguard { key: B256::from_slice(public.as_ref()) })
        }
        Protocol::Openvpn => {
            let pair = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).or_fail(ErrorKind::Failed, cannot)?;
            let key = FixedBytes::from_slice(pair.public_key_raw());
            (Secret::Pem(pair.serialize_pem()), Credential::Openvpn { key })
        }
    })
}

fn check_name(name: &str) -> Result<&str> {
    let name = name.trim();
    let is_unprintable = |c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}');
    if name.is_empty() || name.chars().count() > MAX_NAME_CHARS || name.contains(is_unprintable) {
        let why = format!(
            "a device's name has 1 to {MAX_NAME_CHARS} characters, and no line end or control character"
        );
        return Err(Error::new(ErrorKind::Usage, why));
    }
    Ok(name)
}

fn file_of(id: u32) -> String {
    format!("device-{id}.json")
}

fn no_device(name: &str) -> Error {
    Error::new(ErrorKind::NotFound, format!("the pass has no device {name:?}"))
        .hint("`iono vpn device list` shows them")
}
