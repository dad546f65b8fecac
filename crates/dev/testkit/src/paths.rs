//! Paths of the repository, its tools from npm, the cache and built binaries; free ports.

use std::fs::File;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
pub use iono_presets::npm::cache_dir;
use parking_lot::Mutex;
use tempfile::TempDir;

/// The repository's root: the nearest folder above the working directory with a `foundry.toml`.
///
/// # Errors
/// When there is none.
pub fn repo_root() -> Result<PathBuf> {
    let start = std::env::current_dir()?;
    let root = start.ancestors().find(|dir| dir.join("foundry.toml").is_file());
    root.map(PathBuf::from).with_context(|| format!("{} is not inside the repository", start.display()))
}

/// `forge`, `anvil` or `cast` as npm installed it.
///
/// # Errors
/// When npm's packages are not installed.
pub fn foundry(tool: &str) -> Result<PathBuf> {
    let arch = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
    let path = repo_root()?.join(format!("node_modules/@foundry-rs/{tool}-linux-{arch}/bin/{tool}"));
    ensure!(path.is_file(), "{} is missing: run `npm ci` in the repository's root", path.display());
    Ok(path)
}

/// A binary of this workspace, in the folder into which cargo also builds the tests.
///
/// # Errors
/// When it was not built.
pub fn binary(name: &str) -> Result<PathBuf> {
    let path = binaries_dir()?.join(name);
    ensure!(path.is_file(), "the binary `{name}` is not built: `cargo build --bins` first");
    Ok(path)
}

/// The folder with the binaries of this workspace. A test finds it above its own folder, which is
/// `build/PACKAGE/HASH/out` below it. A benchmark is itself one of the binaries, so it takes its own folder.
pub(crate) fn binaries_dir() -> Result<PathBuf> {
    let program = std::env::current_exe()?;
    let own_folder = program.parent().context("this program is in no folder")?;
    let above_build =
        own_folder.ancestors().nth(3).filter(|folder| folder.ends_with("build")).and_then(Path::parent);
    Ok(above_build.unwrap_or(own_folder).to_owned())
}

/// A temporary folder that `tools/sweep` deletes if the test with this chain is killed. A service's controller outlives the
/// test's process, and ends only with its folder.
///
/// # Errors
/// When the folder cannot be created.
pub fn chain_folder(chain_id: u64) -> Result<TempDir> {
    Ok(tempfile::Builder::new().prefix(&format!("ionosphere-{chain_id}.")).tempdir()?)
}

/// Ports outside the ephemeral range, in which the system could use a port at any time, and outside the NodePorts
/// of a cluster.
const PORTS: std::ops::Range<u16> = 10_000..20_000;
/// The ports from which [`free_port_range`] takes its ranges. They also avoid the ephemeral range and the NodePorts,
/// and lie above the ports of the Helm chart.
const PORT_RANGES: std::ops::Range<u16> = 21_000..30_000;
/// Number of ports in a range of [`free_port_range`].
pub(crate) const PORTS_PER_RANGE: u16 = 100;

/// A free TCP port of this machine. No other test gets the same one before this process ends, as servers need time
/// to start listening.
///
/// # Errors
/// When none is found.
pub fn free_port() -> Result<u16> {
    reserve_any(&PORTS, 1)
}

/// The first of a hundred ports for a provider's leases. No other test gets them before this process ends.
///
/// # Errors
/// When all are taken.
pub fn free_port_range() -> Result<u16> {
    reserve_any(&PORT_RANGES, PORTS_PER_RANGE)
}

/// Reserves `step` unused ports in a row, and returns the first. It is a random multiple of `step` from the start.
fn reserve_any(ports: &std::ops::Range<u16>, step: u16) -> Result<u16> {
    use std::hash::{BuildHasher as _, RandomState};
    for _ in 0..100 {
        let random = RandomState::new().hash_one(0) % u64::from((ports.end - ports.start) / step);
        let port = ports.start + step * u16::try_from(random)?;
        // A container that an ended test has left behind keeps its port, which may be any one of a range.
        if reserve(port)? && (port..port + step).all(is_unused) {
            return Ok(port);
        }
    }
    anyhow::bail!("no port from {} to {} is free", ports.start, ports.end)
}

fn is_unused(port: u16) -> bool {
    TcpListener::bind(("127.0.0.1", port)).is_ok()
}

/// Reserves a port until this process ends; false if another test has it.
fn reserve(port: u16) -> Result<bool> {
    static RESERVED: Mutex<Vec<File>> = Mutex::new(Vec::new());
    let lock = claim("ports", &port.to_string())?;
    let ours = lock.is_some();
    RESERVED.lock().extend(lock);
    Ok(ours)
}

/// Locks a resource that only one test on this machine may use, until the file is dropped. `None` if another test
/// has it. The file is not deleted, since `tools/sweep` needs it.
pub(crate) fn claim(kind: &str, name: &str) -> Result<Option<File>> {
    let folder = std::env::temp_dir().join("ionosphere-tests").join(kind);
    std::fs::create_dir_all(&folder)?;
    let path = folder.join(name);
    // A file of another user can be locked as well.
    let file = File::open(&path).or_else(|_| File::create(&path));
    let file = file.with_context(|| format!("cannot open {}", path.display()))?;
    Ok(file.try_lock().is_ok().then_some(file))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[allow(clippy::unwrap_used)]
    fn a_port_is_reserved_once() {
        let port = free_port().unwrap();
        assert!(!reserve(port).unwrap());
        assert_ne!(free_port().unwrap(), port);
    }

    #[test]
    #[allow(clippy::unwrap_used)]
    fn a_range_with_a_used_port_is_not_free() {
        let used = TcpListener::bind(("127.0.0.1", 0)).unwrap();
        let port = used.local_addr().unwrap().port();
        assert!(reserve_any(&(port - 1..port + 1), 2).is_err());
    }
}
