//! Which blobs give way when the store is full.
//!
//! Idle blobs go first, the longest unused first. After them, the wallet that has the most loses its oldest. So a
//! wallet that floods the store pushes out its own blobs, and not those of a smaller upload that is under way.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The time without use after which no upload or start is likely to wait for a blob.
const IDLE_AFTER: Duration = Duration::from_hours(6);

/// A file of the store. Its folder stands for its wallet.
#[derive(Debug)]
pub(super) struct BlobFile {
    pub(super) path: PathBuf,
    pub(super) bytes: u64,
    pub(super) unused_for: Duration,
}

#[derive(Default)]
struct Share<'a> {
    bytes: u64,
    /// The files that may go, the oldest first.
    files: VecDeque<&'a BlobFile>,
}

/// The files whose removal frees `wanted_bytes`. `growing` is the file that needs the room, and is never chosen. The
/// result frees less if that file's wallet has the most bytes and no other file to give up.
pub(super) fn victims<'a>(
    files: &'a [BlobFile],
    wanted_bytes: u64,
    growing: Option<&Path>,
) -> Vec<&'a BlobFile> {
    let mut oldest_first: Vec<&BlobFile> = files.iter().collect();
    oldest_first.sort_by_key(|file| Reverse(file.unused_for));
    let mut victims = Vec::new();
    let mut freed_bytes = 0;
    let mut shares: BTreeMap<Option<&Path>, Share<'a>> = BTreeMap::new();
    for file in oldest_first {
        let may_go = growing != Some(file.path.as_path());
        if may_go && file.unused_for >= IDLE_AFTER && freed_bytes < wanted_bytes {
            freed_bytes += file.bytes;
            victims.push(file);
        } else {
            let share = shares.entry(file.path.parent()).or_default();
            share.bytes += file.bytes;
            share.files.extend(may_go.then_some(file));
        }
    }
    while freed_bytes < wanted_bytes
        && let Some(largest) = shares.values_mut().max_by_key(|share| share.bytes)
        && let Some(file) = largest.files.pop_front()
    {
        largest.bytes -= file.bytes;
        freed_bytes += file.bytes;
        victims.push(file);
    }
    victims
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_blobs_go_first_and_then_those_of_the_largest_wallet() {
        let file = |path: &str, bytes: u64, hours: u64| BlobFile {
            path: path.into(),
            bytes,
            unused_for: Duration::from_hours(hours),
        };
        let files = [
            file("big/new", 50, 0),
            file("big/old", 20, 1),
            file("small/used", 30, 2),
            file("small/idle", 5, 9),
        ];
        for (wanted_bytes, growing, expected) in [
            (0, None, ""),
            (5, None, "small/idle"),
            (6, None, "small/idle big/old"),
            (5, Some("small/idle"), "big/old"),
            (60, Some("big/new"), "small/idle big/old"),
            (60, Some("small/used"), "small/idle big/old big/new"),
            (999, None, "small/idle big/old big/new small/used"),
        ] {
            let victims = victims(&files, wanted_bytes, growing.map(Path::new));
            let names: Vec<_> = victims.iter().map(|file| file.path.to_str().unwrap()).collect();
            assert_eq!(names.join(" "), expected, "{wanted_bytes} bytes for {growing:?}");
        }
    }
}
