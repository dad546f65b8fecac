//! How a container gets its GPUs (SP-31): NVIDIA's from that vendor's runtime, AMD's as files of devices.

use std::collections::BTreeSet;

use bollard::models::{DeviceMapping, DeviceRequest};
use iono_hardware::{AmdSysfs, SystemRoot};
use iono_runtime::RuntimeError;

/// The engine's settings for some GPUs.
#[derive(Debug, PartialEq)]
pub(super) struct GpuAccess {
    pub(super) requests: Option<Vec<DeviceRequest>>,
    pub(super) files: Option<Vec<DeviceMapping>>,
    /// The groups of these files, for images that do not run as root.
    pub(super) groups: Option<Vec<String>>,
}

impl GpuAccess {
    /// Numbers of render nodes can change when the machine starts, so they are looked up for each container.
    pub(super) fn to(devices: &[String], root: &SystemRoot) -> Result<Self, RuntimeError> {
        let (amd, nvidia): (Vec<String>, Vec<String>) = devices.iter().cloned().partition(|id| is_amd(id));
        let (mut paths, mut groups) = (BTreeSet::new(), BTreeSet::new());
        for address in amd {
            for file in AmdSysfs::new(root).device_files(&address).map_err(RuntimeError::Engine)? {
                paths.insert(file.path);
                // Root's group would give more than the file.
                groups.extend(file.group.filter(|group| *group != 0));
            }
        }
        let mapping = |path: String| DeviceMapping {
            path_on_host: Some(path.clone()),
            path_in_container: Some(path),
            cgroup_permissions: Some("rw".to_owned()),
        };
        Ok(Self {
            requests: (!nvidia.is_empty()).then(|| vec![nvidia_request(nvidia)]),
            files: (!paths.is_empty()).then(|| paths.into_iter().map(mapping).collect()),
            groups: (!groups.is_empty()).then(|| groups.iter().map(u32::to_string).collect()),
        })
    }
}

pub(super) fn has_nvidia(devices: &[String]) -> bool {
    !devices.iter().all(|id| is_amd(id))
}

/// AMD's ids are PCI addresses, NVIDIA's are UUIDs.
fn is_amd(id: &str) -> bool {
    id.contains(':')
}

fn nvidia_request(devices: Vec<String>) -> DeviceRequest {
    DeviceRequest {
        driver: Some("nvidia".to_owned()),
        device_ids: Some(devices),
        capabilities: Some(vec![vec!["gpu".to_owned()]]),
        ..Default::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_container_gets_the_render_nodes_of_its_own_cards_only() {
        let folder = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let path = folder.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        write("sys/class/kfd/kfd/dev", "236:0");
        for (node, bus) in [(128, 3), (129, 4), (130, 5)] {
            write(
                &format!("sys/class/drm/renderD{node}/device/uevent"),
                &format!("PCI_SLOT_NAME=0000:0{bus}:00.0"),
            );
        }
        write("dev/kfd", "");
        std::os::unix::fs::chown(folder.path().join("dev/kfd"), None, Some(109)).unwrap();
        let access = |ids: &[&str]| {
            let ids: Vec<String> = ids.iter().map(|id| (*id).to_owned()).collect();
            GpuAccess::to(&ids, &SystemRoot::at(folder.path()))
        };

        let amd = access(&["0000:03:00.0", "0000:05:00.0"]).unwrap();
        let files: Vec<String> =
            amd.files.unwrap().into_iter().filter_map(|file| file.path_on_host).collect();
        assert_eq!(files, ["/dev/dri/renderD128", "/dev/dri/renderD130", "/dev/kfd"]);
        assert_eq!((amd.groups, amd.requests), (Some(vec!["109".to_owned()]), None));
        let nvidia = access(&["GPU-1"]).unwrap();
        assert_eq!((nvidia.requests, nvidia.files), (Some(vec![nvidia_request(vec!["GPU-1".into()])]), None));
        assert_eq!(access(&[]).unwrap(), GpuAccess { requests: None, files: None, groups: None });
        assert!(access(&["0000:09:00.0"]).unwrap_err().to_string().contains("no card at 0000:09:00.0"));
    }
}
