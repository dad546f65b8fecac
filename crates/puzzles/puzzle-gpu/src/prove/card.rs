//! The cards of this machine.

use std::sync::Once;

use opencl3::device::{CL_DEVICE_TYPE_ALL, CL_DEVICE_TYPE_GPU, Device};
use opencl3::platform::get_platforms;
use opencl3::types::{cl_device_id, cl_device_type};

use super::ProveError;
use crate::CardInfo;

/// A device that OpenCL can use.
pub(super) struct Card {
    pub(super) id: cl_device_id,
    pub(super) info: CardInfo,
}

impl Card {
    /// The card with this number. Other devices, such as processors, count only on a machine without any card.
    pub(super) fn find(number: u32) -> Result<Self, ProveError> {
        // The drivers are started once, while other threads wait. Those would find no device while PoCL, the OpenCL
        // driver for processors, is still starting.
        static DRIVERS: Once = Once::new();
        DRIVERS.call_once(|| drop(devices(CL_DEVICE_TYPE_ALL)));
        let kinds = [CL_DEVICE_TYPE_GPU, CL_DEVICE_TYPE_ALL];
        let all = kinds.into_iter().map(devices).find(|all| !all.is_empty()).ok_or(ProveError::NoDriver)?;
        let id = *all.get(number as usize).ok_or(ProveError::UnknownCard { number, found: all.len() })?;
        let device = Device::new(id);
        let has_uuid = device.extensions()?.split(' ').any(|name| name == "cl_khr_device_uuid");
        let info = CardInfo {
            name: device.name()?,
            uuid: has_uuid.then(|| device.uuid_khr()).transpose()?.map(hex::encode),
            memory_mib: device.global_mem_size()? >> 20,
            driver: device.driver_version()?,
        };
        Ok(Self { id, info })
    }
}

/// The devices of all drivers that work.
fn devices(kind: cl_device_type) -> Vec<cl_device_id> {
    let platforms = get_platforms().unwrap_or_default();
    platforms.iter().flat_map(|platform| platform.get_devices(kind).unwrap_or_default()).collect()
}
