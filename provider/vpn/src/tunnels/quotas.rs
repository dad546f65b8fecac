//! What the kernel counts and allows for each pass. It stops a pass at its quota also while the daemon hangs.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Write as _;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use anyhow::{Context as _, Result};
use iono_vpn::wire::{Credential, MTU};
use serde_json::Value;

use super::addresses::{OPENVPN, WIREGUARD};
use super::firewall::{COUNTED_FOR, MERGED, TABLE, nft};
use super::namespace::Namespace;
use crate::pass::Pass;

/// The bit that the marks of all passes have.
pub(super) const MARKED: u32 = 1 << 31;
/// The kernel's quotas have a sign.
const MAX_QUOTA: u64 = 1 << 62;
/// A quota drops the packet that does not fit. With this much more, a pass has reached its limit by then.
const LARGEST_PACKET: u64 = 1 << 16;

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
            let increase_of = |bit: u32| {
                let (now, before) =
                    (*counters.get(&(mark(pass) | bit))?, self.counters.get(&(mark(pass) | bit)));
                Some(now.checked_sub(before.copied().unwrap_or(0)).unwrap_or(now))
            };
            let increase: u64 = [0, MERGED[0].1, MERGED[1].1].into_iter().filter_map(increase_of).sum();
            if increase == 0 {
                continue;
            }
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
            writeln!(
                script,
                "add quota {TABLE} pass{mark} {{ over {} bytes }}",
                bytes.unwrap_or(0) + LARGEST_PACKET
            )?;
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
        let (mark, counter) = (u32::try_from(element["val"].as_u64()?).ok()?, &element["counter"]);
        let header = MERGED.iter().find(|(_, bit, _)| mark & bit != 0).map_or(0, |(_, _, header)| *header);
        Some((mark, with_headers(counter["bytes"].as_u64()?, counter["packets"].as_u64()?, header)))
    };
    elements.map(|element| read(&element["elem"]).context("nft lists an element without a counter")).collect()
}

/// The least that packets have after they are split into segments, each with `header` bytes.
fn with_headers(bytes: u64, packets: u64, header: u64) -> u64 {
    let segments = bytes.saturating_sub(packets * header) / (u64::from(MTU) - header);
    bytes + segments.saturating_sub(packets) * header
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merged_packets_count_at_most_one_percent_less_than_their_segments() {
        // With timestamps, as Linux sends them.
        for (header, least) in [(52, 40), (72, 60)] {
            for segments in 2..=45 {
                let (merged, split) = (header + segments * (1_420 - header), segments * 1_420);
                let counted = with_headers(100 * merged, 100, least);
                assert!((99 * split..=100 * split).contains(&counted), "{segments}");
            }
        }
    }
}
