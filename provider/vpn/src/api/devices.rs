//! Adds and removes devices.

use std::collections::HashSet;
use std::sync::Arc;

use alloy::primitives::B256;
use axum::extract::{Path, State};
use axum::{Extension, Json};
use iono_metered::server::{Caller, JsonBody};
use iono_metered::{Code, Refusal};
use iono_vpn::Mode;
use iono_vpn::wire::{Access, Credential};
use rand::seq::IteratorRandom as _;

use super::{Answer, Api, unavailable};
use crate::pass::{Device, Pass, Record};
use crate::tunnels::{NUMBERS, WIREGUARD};

/// Each pass can get so many, whatever others take.
const RESERVED_NUMBERS: usize = 4;

/// An id that exists gets the new credential.
pub(super) async fn add(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    Path((pass, id)): Path<(B256, u32)>,
    JsonBody(credential): JsonBody<Credential>,
) -> Answer<Access> {
    let pass = api.own_pass(caller, pass)?;
    let turn = api.adding.lock().await;
    let number = api.free_number(&pass, id, &credential)?;
    let access = api.access(&pass, number, &credential)?;
    pass.change(|record| {
        remove_from(record, id);
        if !record.is_ended {
            record.devices.push(Device { id, number, credential, removed: Default::default() });
        }
    });
    drop(turn);
    api.commit(&pass).await.inspect_err(|_| pass.change(|record| remove_from(record, id)))?;
    Ok(Json(access))
}

pub(super) async fn remove(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    Path((pass, id)): Path<(B256, u32)>,
) -> Answer<()> {
    let pass = api.own_pass(caller, pass)?;
    pass.change(|record| remove_from(record, id));
    api.commit(&pass).await.map(Json)
}

fn remove_from(record: &mut Record, id: u32) {
    record.devices.extract_if(.., |device| device.id == id).for_each(|device| device.removed.cancel());
}

impl Api {
    /// A random one: connections of a removed device may still lead to its address.
    fn free_number(&self, pass: &Arc<Pass>, id: u32, credential: &Credential) -> Result<u16, Refusal> {
        let (settings, mut taken) = (&self.exit.settings, HashSet::new());
        for other in self.exit.all() {
            let (is_own, record) = (Arc::ptr_eq(&other, pass), other.record());
            let devices = || record.devices.iter().filter(|device| !is_own || device.id != id);
            if devices().any(|device| device.credential == *credential) {
                return Err(Code::Conflict.because("another device has this key"));
            } else if is_own && record.is_ended {
                return Err(Code::Unpaid.because("the pass has ended"));
            } else if is_own && devices().count() >= settings.max_devices {
                return Err(
                    Code::Full.because(format_args!("a pass has at most {} devices", settings.max_devices))
                );
            }
            taken.extend(record.devices.iter().map(|device| device.number));
        }
        let own = pass.record().devices.iter().filter(|device| device.number != 0).count();
        let kept =
            if own < RESERVED_NUMBERS { 0 } else { RESERVED_NUMBERS * usize::from(settings.max_passes) };
        if matches!(credential, Credential::Shadowsocks { .. }) {
            return Ok(0);
        } else if taken.len() + kept > NUMBERS.len() {
            return Err(Code::Full.because("it has no room for more tunnels of this pass"));
        }
        let free = NUMBERS.filter(|number| !taken.contains(number)).choose(&mut rand::rng());
        free.ok_or_else(|| Code::Full.because("it has no room for devices"))
    }

    fn access(&self, pass: &Arc<Pass>, number: u16, credential: &Credential) -> Result<Access, Refusal> {
        let (settings, keys) = (&self.exit.settings, &self.exit.keys);
        let resolvers = settings.resolvers.clone();
        Ok(match credential {
            Credential::Shadowsocks { .. } => Access::Shadowsocks { port: self.proxy.port_for(pass)? },
            _ if pass.terms.mode == Mode::Verified => {
                return Err(Code::Invalid.because("a verified pass has no tunnels"));
            }
            Credential::Wireguard { key } if !keys.is_usable_peer(key) => {
                return Err(Code::Invalid.because("that is no key of WireGuard"));
            }
            Credential::Wireguard { .. } => Access::Wireguard {
                port: settings.wireguard_port,
                key: keys.wireguard_public,
                addresses: WIREGUARD.addresses(number),
                resolvers,
            },
            Credential::Openvpn { key } => Access::Openvpn {
                port: settings.openvpn_port,
                authority: keys.authority(),
                certificate: keys.certify(key).map_err(|error| unavailable("make a certificate", &error))?,
                resolvers,
            },
        })
    }
}
