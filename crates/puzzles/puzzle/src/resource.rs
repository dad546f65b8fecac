//! Resources as bits, as in the contract `ChallengeManager`.

/// Processors.
pub const CPU: u8 = 1;
/// Memory.
pub const MEMORY: u8 = 2;
/// Disk space.
pub const DISK: u8 = 4;
/// Graphics processors.
pub const GPU: u8 = 8;

/// Names of the resources that have their bit set.
#[must_use]
pub fn names(bits: u8) -> Vec<&'static str> {
    let all = [(CPU, "cpu"), (MEMORY, "memory"), (DISK, "disk"), (GPU, "gpu")];
    all.into_iter().filter(|(bit, _)| bits & bit != 0).map(|(_, name)| name).collect()
}
