//! How a container gets its GPUs (SP-31): AMD's as device files, NVIDIA's by CDI or from that vendor's hook.
//!
//! CDI is the Container Device Interface, by which the engine itself adds a card. The hook allows devices without the
//! engine's knowledge, and systemd forbids them again at its next `daemon-reload`. So without CDI their device files
//! are named too, as NVIDIA's guide to troubleshooting advises.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use bollard::models::{DeviceMapping, DeviceRequest, HostConfig, SystemInfo};
use iono_hardware::{AmdSysfs, SystemRoot};

const CDI_DRIVER: &str = "cdi";
const HOOK_DRIVER: &str = "nvidia";
const CDI_PREFIX: &str = "nvidia.com/gpu=";
/// The files that CUDA needs beside that of each card.
const CONTROL_FILES: [&str; 3] = ["dev/nvidiactl", "dev/nvidia-uvm", "dev/nvidia-uvm-tools"];

/// The engine's settings for some GPUs.
#[derive(Debug, Default, PartialEq)]
pub(super) struct GpuAccess {
    request: Option<DeviceRequest>,
    files: BTreeSet<String>,
    /// The groups of these files, for images that do not run as root.
    groups: BTreeSet<u32>,
    /// Whether some of NVIDIA's device files were not found.
    pub(super) lacks_files: bool,
}

impl GpuAccess {
    /// The settings that give a container these cards. Numbers of devices can change when the machine starts, so they
    /// are looked up below `root` for each container. `by_cdi` are the [`cdi_cards`].
    pub(super) fn to(devices: &[String], by_cdi: &[String], root: &Path) -> Result<Self, String> {
        let mut access = Self::default();
        for address in devices.iter().filter(|id| is_amd(id)) {
            for file in AmdSysfs::new(&SystemRoot::at(root)).device_files(address)? {
                access.files.insert(file.path);
                // Root's group would give more than the file.
                access.groups.extend(file.group.filter(|group| *group != 0));
            }
        }
        let nvidia: Vec<String> = devices.iter().filter(|id| !is_amd(id)).cloned().collect();
        if nvidia.is_empty() {
            return Ok(access);
        }
        if nvidia.iter().all(|card| by_cdi.contains(card)) {
            access.request = Some(cdi_request(&nvidia));
        } else {
            access.add_nvidia_files(&nvidia, root);
            access.request = Some(hook_request(nvidia));
        }
        Ok(access)
    }

    fn add_nvidia_files(&mut self, cards: &[String], root: &Path) {
        let of_cards = cards.iter().map(|card| Some(format!("dev/nvidia{}", minor_number(card, root)?)));
        for file in of_cards.chain(CONTROL_FILES.map(|file| Some(file.to_owned()))) {
            match file {
                Some(file) if root.join(&file).exists() => {
                    self.files.insert(format!("/{file}"));
                }
                _ => self.lacks_files = true,
            }
        }
    }

    /// Whether NVIDIA's hook adds the cards. The engine then sets the variable that names them.
    pub(super) fn uses_hook(&self) -> bool {
        self.request.as_ref().is_some_and(|request| has_driver(request, HOOK_DRIVER))
    }

    /// Whether an existing container, which was created with `settings`, still gets these cards and no others. It does
    /// not if it has a device file that is not theirs, or if it uses CDI and they now need the hook.
    pub(super) fn covers(&self, settings: &HostConfig) -> bool {
        let used_cdi =
            settings.device_requests.iter().flatten().any(|request| has_driver(request, CDI_DRIVER));
        let mut files = settings.devices.iter().flatten().filter_map(|file| file.path_on_host.as_ref());
        !(used_cdi && self.uses_hook()) && files.all(|file| self.files.contains(file))
    }

    /// Settings with nothing but the cards.
    pub(super) fn into_settings(self) -> HostConfig {
        let mapping = |path: String| DeviceMapping {
            path_on_host: Some(path.clone()),
            path_in_container: Some(path),
            cgroup_permissions: Some("rw".to_owned()),
        };
        let Self { request, files, groups, .. } = self;
        HostConfig {
            device_requests: request.map(|request| vec![request]),
            devices: (!files.is_empty()).then(|| files.into_iter().map(mapping).collect()),
            group_add: (!groups.is_empty()).then(|| groups.iter().map(u32::to_string).collect()),
            ..HostConfig::default()
        }
    }
}

/// The UUIDs of NVIDIA's cards that the engine has found in CDI specifications.
pub(crate) fn cdi_cards(info: &SystemInfo) -> Vec<String> {
    let devices = info.discovered_devices.iter().flatten();
    let names = devices.filter_map(|device| device.id.as_ref()?.strip_prefix(CDI_PREFIX));
    names.filter(|name| name.starts_with("GPU-")).map(str::to_owned).collect()
}

pub(super) fn has_nvidia(devices: &[String]) -> bool {
    !devices.iter().all(|id| is_amd(id))
}

/// AMD's ids are PCI addresses, NVIDIA's are UUIDs.
fn is_amd(id: &str) -> bool {
    id.contains(':')
}

fn has_driver(request: &DeviceRequest, driver: &str) -> bool {
    request.driver.as_deref() == Some(driver)
}

/// The number in the name of a card's device file. It need not be the card's index.
fn minor_number(card: &str, root: &Path) -> Option<u32> {
    let mut folders = fs::read_dir(root.join("proc/driver/nvidia/gpus")).ok()?.flatten();
    folders.find_map(|folder| {
        let information = fs::read_to_string(folder.path().join("information")).ok()?;
        let field = |name: &str| information.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
        if field("GPU UUID:")? == card { field("Device Minor:")?.parse().ok() } else { None }
    })
}

fn cdi_request(cards: &[String]) -> DeviceRequest {
    DeviceRequest {
        driver: Some(CDI_DRIVER.to_owned()),
        device_ids: Some(cards.iter().map(|card| format!("{CDI_PREFIX}{card}")).collect()),
        ..Default::default()
    }
}

fn hook_request(cards: Vec<String>) -> DeviceRequest {
    DeviceRequest {
        driver: Some(HOOK_DRIVER.to_owned()),
        device_ids: Some(cards),
        capabilities: Some(vec![vec!["gpu".to_owned()]]),
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Machine(tempfile::TempDir);

    impl Machine {
        fn new() -> Self {
            Self(tempfile::tempdir().unwrap())
        }

        fn write(&self, path: &str, text: &str) {
            let path = self.0.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }

        fn add_nvidia(&self, bus: u8, minor: u8) {
            let text = format!("Model: \t\t NVIDIA L4\nGPU UUID: \t GPU-{bus}\nDevice Minor: \t {minor}\n");
            self.write(&format!("proc/driver/nvidia/gpus/0000:0{bus}:00.0/information"), &text);
            self.write(&format!("dev/nvidia{minor}"), "");
        }

        fn access(&self, ids: &str, by_cdi: &str) -> Result<GpuAccess, String> {
            let list = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
            GpuAccess::to(&list(ids), &list(by_cdi), self.0.path())
        }
    }

    fn files(settings: &HostConfig) -> Vec<&str> {
        settings.devices.iter().flatten().filter_map(|file| file.path_on_host.as_deref()).collect()
    }

    #[test]
    fn a_container_gets_the_render_nodes_of_its_own_cards_only() {
        let machine = Machine::new();
        machine.write("sys/class/kfd/kfd/dev", "236:0");
        for (node, bus) in [(128, 3), (129, 4), (130, 5)] {
            let slot = format!("PCI_SLOT_NAME=0000:0{bus}:00.0");
            machine.write(&format!("sys/class/drm/renderD{node}/device/uevent"), &slot);
        }
        machine.write("dev/kfd", "");
        std::os::unix::fs::chown(machine.0.path().join("dev/kfd"), None, Some(109)).unwrap();

        let amd = machine.access("0000:03:00.0 0000:05:00.0", "").unwrap();
        assert!(!amd.uses_hook());
        let amd = amd.into_settings();
        assert_eq!(files(&amd), ["/dev/dri/renderD128", "/dev/dri/renderD130", "/dev/kfd"]);
        assert_eq!(amd.group_add, Some(vec!["109".to_owned()]));
        assert_eq!(amd.device_requests, None);
        assert_eq!(machine.access("", "").unwrap().into_settings(), HostConfig::default());
        assert!(machine.access("0000:09:00.0", "").unwrap_err().contains("no card at 0000:09:00.0"));
    }

    #[test]
    fn without_cdi_the_device_files_of_nvidias_cards_are_named() {
        let machine = Machine::new();
        machine.add_nvidia(1, 3);
        machine.add_nvidia(2, 0);
        assert!(machine.access("GPU-1", "").unwrap().lacks_files);
        for file in CONTROL_FILES {
            machine.write(file, "");
        }

        let access = machine.access("GPU-1", "GPU-2").unwrap();
        assert!(access.uses_hook() && !access.lacks_files);
        let settings = access.into_settings();
        assert_eq!(
            files(&settings),
            ["/dev/nvidia-uvm", "/dev/nvidia-uvm-tools", "/dev/nvidia3", "/dev/nvidiactl"]
        );
        assert_eq!(settings.device_requests, Some(vec![hook_request(vec!["GPU-1".into()])]));
    }

    #[test]
    fn settings_are_outdated_when_a_card_has_another_number_or_has_left_cdi() {
        let machine = Machine::new();
        machine.add_nvidia(1, 0);
        let access = |by_cdi| machine.access("GPU-1", by_cdi).unwrap();
        let named = access("").into_settings();
        let with_cdi = access("GPU-1").into_settings();
        assert!(access("").covers(&named) && access("GPU-1").covers(&with_cdi));
        assert!(!access("").covers(&with_cdi));
        machine.add_nvidia(1, 1);
        assert!(!access("").covers(&named));
    }
}
