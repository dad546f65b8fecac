//! Moves the calling thread between network namespaces. Only Linux has them, and no devnet starts on another system.

use std::fs::File;
use std::io;

#[cfg(target_os = "linux")]
use nix::sched::{CloneFlags, setns, unshare};

/// Enters a new namespace, and returns it.
#[cfg(target_os = "linux")]
pub(super) fn enter_new() -> io::Result<File> {
    unshare(CloneFlags::CLONE_NEWNET)?;
    File::open("/proc/thread-self/ns/net")
}

#[cfg(target_os = "linux")]
pub(super) fn enter(namespace: &File) -> io::Result<()> {
    Ok(setns(namespace, CloneFlags::CLONE_NEWNET)?)
}

#[cfg(not(target_os = "linux"))]
pub(super) fn enter_new() -> io::Result<File> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(not(target_os = "linux"))]
pub(super) fn enter(_namespace: &File) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
