//! A TUN device in a container's network namespace.

use std::fs::File;
use std::io;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use nix::sched::{CloneFlags, setns};
use tokio::sync::oneshot;
use tun_rs::{AsyncDevice, DeviceBuilder};

const NAME: &str = "iono0";
/// MTU of a container's interface. It leaves room for WireGuard over IPv6 on a path of 1,460 bytes, as some clouds
/// have.
const MTU: u16 = 1_380;
/// Prefix length of a private network, which has 256 members with 256 addresses each.
const PREFIX: u8 = 16;

/// A network interface of a container. It disappears when this is dropped.
pub struct Interface {
    pub(crate) device: AsyncDevice,
    pub(crate) address: Ipv4Addr,
}

impl Interface {
    /// Whether this machine has TUN devices.
    #[must_use]
    pub fn is_supported() -> bool {
        Path::new("/dev/net/tun").exists()
    }

    /// Creates an interface with this address in the network namespace that has this file.
    ///
    /// # Errors
    /// Without `CAP_SYS_ADMIN` and `CAP_NET_ADMIN`, or if the namespace has one already.
    pub async fn create(namespace: PathBuf, address: Ipv4Addr) -> io::Result<Self> {
        let create = move || {
            setns(File::open(namespace)?, CloneFlags::CLONE_NEWNET)?;
            DeviceBuilder::new().name(NAME).mtu(MTU).ipv4(address, PREFIX, None).build_sync()
        };
        let (sender, receiver) = oneshot::channel();
        // A thread that ends afterwards, since it stays in the namespace.
        std::thread::Builder::new().spawn(move || drop(sender.send(create())))?;
        let device = receiver.await.map_err(io::Error::other)??;
        Ok(Self { device: AsyncDevice::new(device)?, address })
    }
}
