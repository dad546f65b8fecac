//! AMD's GPUs from sysfs, as the `amdgpu` driver shows them.

use std::os::unix::fs::MetadataExt as _;

use iono_primitives::platform::GpuDriver;

use super::model::identify;
use super::pci::PciId;
use super::{Gpu, GpuSource};
use crate::SystemRoot;

/// AMD's PCI vendor id.
const VENDOR: &str = "0x1002";
/// MiB of memory below which a card is taken for the graphics of a processor.
const MIN_MEMORY: u64 = 3 << 10;

/// Names by PCI device id, for cards whose driver reports no product name. [`Gpu::former_model`], the model name of
/// releases up to 0.3.0, is computed from these names and must not change. So further cards belong in [`super::pci`].
const NAMES: [(&str, &str); 14] = [
    ("0x740f", "MI210"),
    ("0x7408", "MI250X"),
    ("0x740c", "MI250X"),
    ("0x74a0", "MI300A"),
    ("0x74a1", "MI300X"),
    ("0x74a5", "MI325X"),
    ("0x75a0", "MI350X"),
    ("0x75a3", "MI355X"),
    ("0x738c", "MI100"),
    ("0x744c", "RX 7900 XTX"),
    ("0x7448", "PRO W7900"),
    ("0x747e", "RX 7800 XT"),
    ("0x7550", "RX 9070 XT"),
    ("0x73bf", "RX 6900 XT"),
];

/// A file that a container needs to compute on a card.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeviceFile {
    /// Absolute path of the device file.
    pub path: String,
    /// The group that may use it; `None` when this process does not see the file.
    pub group: Option<u32>,
}

/// Cards below `/sys/class/drm`.
#[derive(Debug, Clone)]
pub struct AmdSysfs {
    source: SystemRoot,
}

impl AmdSysfs {
    /// Reads below this root.
    #[must_use]
    pub fn new(source: &SystemRoot) -> Self {
        Self { source: source.clone() }
    }

    /// The files through which programs compute on the card at a PCI address: the driver's, which all cards share,
    /// and the card's render node.
    ///
    /// # Errors
    /// What is missing, and what to do.
    pub fn device_files(&self, address: &str) -> Result<[DeviceFile; 2], String> {
        if !self.source.path("sys/class/kfd/kfd").exists() {
            return Err(
                "the kernel has no /dev/kfd; install AMD's driver with compute support (amdgpu-dkms)".into(),
            );
        }
        let is_own =
            |name: &String| name.starts_with("renderD") && self.address(name).as_deref() == Some(address);
        let render = self.source.names("sys/class/drm").into_iter().find(is_own).ok_or_else(|| {
            format!("no card at {address} has a render node in /dev/dri; see what `dmesg` says about amdgpu")
        })?;
        Ok(["dev/kfd".to_owned(), format!("dev/dri/{render}")].map(|path| DeviceFile {
            group: self.source.path(&path).metadata().ok().map(|file| file.gid()),
            path: format!("/{path}"),
        }))
    }

    /// The PCI address of a card or render node.
    fn address(&self, name: &str) -> Option<String> {
        let uevent = self.source.optional(&format!("sys/class/drm/{name}/device/uevent"))?;
        uevent.lines().find_map(|line| line.strip_prefix("PCI_SLOT_NAME=").map(str::to_owned))
    }

    fn card(&self, card: &str) -> Option<Gpu> {
        let device = format!("sys/class/drm/{card}/device");
        let text = |file: &str| self.source.optional(&format!("{device}/{file}"));
        if text("vendor")? != VENDOR {
            return None;
        }
        let memory = text("mem_info_vram_total")?.parse::<u64>().ok()? >> 20;
        let id = text("device")?;
        let known = NAMES.iter().find(|(known, _)| *known == id).map(|(_, name)| (*name).to_owned());
        let product = text("product_name").filter(|name| !name.is_empty());
        let name = product.or(known).unwrap_or_else(|| format!("amd{}", id.trim_start_matches("0x")));
        let pci_id = u16::from_str_radix(id.trim_start_matches("0x"), 16).ok().map(PciId::Amd);
        let model = identify(pci_id, &name, memory);
        let id = self.address(card).unwrap_or_default();
        let unusable = match memory {
            ..MIN_MEMORY => {
                Some("it has less than 3 GiB of memory, as the graphics of a processor have".into())
            }
            _ => self.device_files(&id).err(),
        };
        Some(Gpu { vendor: "amd".into(), model, name, id, memory, driver: GpuDriver::default(), unusable })
    }
}

impl GpuSource for AmdSysfs {
    fn gpus(&self) -> Vec<Gpu> {
        let names = self.source.names("sys/class/drm");
        // `card0-DP-1` is a connector of card0.
        let is_card =
            |name: &&String| name.strip_prefix("card").is_some_and(|rest| rest.parse::<u32>().is_ok());
        names.iter().filter(is_card).filter_map(|name| self.card(name)).collect()
    }
}
