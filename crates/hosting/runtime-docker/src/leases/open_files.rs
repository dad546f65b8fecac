//! The limit of open files of a container.

use std::os::unix::net::UnixStream;
use std::path::Path;

use nix::sys::resource::{Resource, getrlimit};
use nix::sys::socket::{getsockopt, sockopt::PeerCredentials};

/// Open files that a container may have for each started GiB of memory. The kernel's memory for a file counts against
/// the container's.
const FILES_PER_GIB: u64 = 16_384;
/// Upper bound of a container's limit on open files: the kernel's default for `fs.nr_open`.
const MAX_FILES: u64 = 1 << 20;

/// The limit for so much memory. An engine that may not raise its own limit starts no container with a higher one.
pub(super) fn limit(memory_mib: u32, engine_limit: u64) -> u64 {
    let wanted = u64::from(memory_mib.div_ceil(1_024)) * FILES_PER_GIB;
    wanted.min(MAX_FILES).min(engine_limit).max(FILES_PER_GIB)
}

/// The hard limit of the process behind the engine's socket, or that of this one if that process cannot be seen.
pub(super) fn engine_limit(socket: &Path) -> u64 {
    let of_engine = || {
        let process = getsockopt(&UnixStream::connect(socket).ok()?, PeerCredentials).ok()?.pid();
        let limits = std::fs::read_to_string(format!("/proc/{process}/limits")).ok()?;
        limits
            .lines()
            .find_map(|line| line.strip_prefix("Max open files"))?
            .split_whitespace()
            .nth(1)?
            .parse()
            .ok()
    };
    of_engine().or_else(|| Some(getrlimit(Resource::RLIMIT_NOFILE).ok()?.1)).unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grows_with_memory_within_the_engines_limit() {
        let limits = [64, 1_024, 1_025, 16 << 10, 1 << 20].map(|memory| limit(memory, u64::MAX));
        assert_eq!(limits, [16_384, 16_384, 32_768, 262_144, 1 << 20]);
        assert_eq!([limit(16 << 10, 20_000), limit(16 << 10, 0)], [20_000, 16_384]);
    }
}
