//! What the kernel counts and allows for each pass. It stops a pass at its quota also while the daemon hangs.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Write as _;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use anyhow::{Context as _, Result};
use iono_vpn::wire::Credential;
use serde_json::Value;

use super::addresses::{OPENVPN, WIREGUARD};
use super::firewall::{COUNTED_FOR, TABLE, nft};
use super::namespace::Namespace;
use crate::pass::Pass;

/// The bit that the marks of all passes have.
pub(super) const MARKED: u32 = 1 << 31;
/// The kernel's quotas have a sign.
const MAX_QUOTA: u64 = i64::MAX as u64;

/// The kernel's state, by the marks of passes.
#[derive(Default)]
pub(super) struct Quotas {
    counters: HashMap<u32, u64>,
    counted_at: Option<Instant>,
    /// What is left of each quota; `None` if that is unknown.
    left: BTreeMap<u32, Option<u64>>,
    devices: BTreeMap<IpAddr, u32>,
}

impl Quotas {
    /// Adds the increases of the kernel's counters to the passes. In doubt it adds less.
    pub(super) async fn count(&mut self, inside: &Namespace, passes: &[Arc<Pass>]) -> Result<()> {
        let listed = inside.run("nft", &["--json", &format!("list set {TABLE} traffic")], "").await?;
        let counters = counters_in(&listed)?;
        if self.counted_at.replace(Instant::now()).is_some_and(|time| time.elapsed() > COUNTED_FOR / 2) {
            self.left.values_mut().for_each(|left| *left = None);
        }
        for pass in passes {
            let Some(&now) = counters.get(&mark(pass)) else { continue };
            let increase =
                now.checked_sub(self.counters.get(&mark(pass)).copied().unwrap_or(0)).unwrap_or(now);
            pass.add(increase);
            metrics::counter!("iono_vpn_bytes_total", "way" => "tunnel").increment(increase);
            if let Some(Some(left)) = self.left.get_mut(&mark(pass)) {
                *left = left.saturating_sub(increase);
            }
        }
        self.counters = counters;
        Ok(())
    }

    /// Gives the kernel the devices of the passes, and replaces each quota that is not what its pass has left.
    pub(super) async fn update(&mut self, inside: &Namespace, passes: &[Arc<Pass>]) -> Result<()> {
        let (mut left, mut devices, mut script) = (BTreeMap::new(), BTreeMap::new(), String::new());
        for pass in passes {
            for device in &pass.record().devices {
                let (v4, v6) = match device.credential {
                    Credential::Wireguard { .. } => WIREGUARD.addresses(device.number),
                    Credential::Openvpn { .. } => OPENVPN.addresses(device.number),
                    Credential::Shadowsocks { .. } => continue,
                };
                devices.extend([IpAddr::from(v4), v6.into()].map(|address| (address, mark(pass))));
                left.extend(
                    Some(pass.remaining().min(MAX_QUOTA))
                        .filter(|left| *left != 0)
                        .map(|left| (mark(pass), Some(left))),
                );
            }
        }
        for (mark, _) in missing(&self.left, &left) {
            writeln!(script, "delete element {TABLE} quotas {{ {mark} }}\ndelete quota {TABLE} pass{mark}")?;
        }
        for (mark, bytes) in missing(&left, &self.left) {
            writeln!(script, "add quota {TABLE} pass{mark} {{ over {} bytes }}", bytes.unwrap_or(0))?;
            writeln!(script, "add element {TABLE} quotas {{ {mark} : \"pass{mark}\" }}")?;
        }
        for (address, _) in missing(&self.devices, &devices) {
            writeln!(script, "delete element {TABLE} {} {{ {address} }}", map_of(address))?;
        }
        for (address, mark) in missing(&devices, &self.devices) {
            writeln!(script, "add element {TABLE} {} {{ {address} : {mark} }}", map_of(address))?;
        }
        if !script.is_empty() {
            nft(inside, &script).await?;
        }
        (self.left, self.devices) = (left, devices);
        Ok(())
    }
}

/// The entries of `these` that `others` does not have with the same value.
pub(super) fn missing<'a, K: Ord, V: PartialEq>(
    these: &'a BTreeMap<K, V>,
    others: &'a BTreeMap<K, V>,
) -> impl Iterator<Item = (&'a K, &'a V)> {
    these.iter().filter(|(key, value)| others.get(key) != Some(value))
}

fn mark(pass: &Pass) -> u32 {
    MARKED | pass.slot
}

fn map_of(address: &IpAddr) -> &'static str {
    if address.is_ipv4() { "devices_ip" } else { "devices_ip6" }
}

fn counters_in(listed: &str) -> Result<HashMap<u32, u64>> {
    let listed: Value = serde_json::from_str(listed)?;
    let set =
        listed["nftables"].as_array().and_then(|objects| objects.iter().find_map(|object| object.get("set")));
    let elements = set.context("nft lists no set")?["elem"].as_array().into_iter().flatten();
    let read = |element: &Value| {
        Some((u32::try_from(element["val"].as_u64()?).ok()?, element["counter"]["bytes"].as_u64()?))
    };
    elements.map(|element| read(&element["elem"]).context("nft lists an element without a counter")).collect()
}
