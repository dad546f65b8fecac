//! Divides the entries of an upload into packs, each of which a provider caches as one archive. A changed, new or
//! removed file leaves the other packs as they were.

use std::os::unix::ffi::OsStrExt as _;
use std::sync::Arc;

use sha2::{Digest as _, Sha256};

use super::source::Entry;

/// The average size of a pack. Smaller ones would take more requests, and with larger ones a changed file would send
/// more again. A file of this size is a pack by itself.
const MEAN_PACK_BYTES: u64 = 16 << 20;
/// A subfolder or file of the top folder with at least this size shares no pack with others. So a change in a folder of
/// code does not send a folder of data again.
const SEPARATE_TREE_BYTES: u64 = 1 << 20;
/// An archive takes about this much for an entry's header and padding.
const ENTRY_OVERHEAD_BYTES: u64 = 1_024;

/// Entries in the order of their archive.
pub(super) type Pack = Arc<[Entry]>;

pub(super) fn divide(mut entries: Vec<Entry>) -> Vec<Pack> {
    entries.sort_unstable_by(|first, second| first.name.cmp(&second.name));
    let (large, small): (Vec<_>, Vec<_>) =
        entries.into_iter().partition(|entry| entry.size >= Some(MEAN_PACK_BYTES));
    let mut packs: Vec<Pack> = large.chunks(1).map(Pack::from).collect();
    let mut small_trees = Vec::new();
    // The first part of each name is the top folder itself.
    for tree in small.chunk_by(|first, second| first.name.iter().nth(1) == second.name.iter().nth(1)) {
        if archive_bytes(tree) >= SEPARATE_TREE_BYTES {
            packs.extend(tree.split_inclusive(ends_pack).map(Pack::from));
        } else {
            small_trees.extend_from_slice(tree);
        }
    }
    packs.extend(small_trees.split_inclusive(ends_pack).map(Pack::from));
    if packs.len() > 1 {
        // Every archive has the top folder, so that needs none of its own.
        packs.retain(|pack| pack.iter().any(|entry| entry.name.iter().count() > 1));
    }
    // The smallest pack goes first, since the provider can unpack nothing until one has arrived.
    packs.sort_by_cached_key(|pack| archive_bytes(pack));
    packs
}

/// About the size of an archive of these entries.
pub(super) fn archive_bytes(entries: &[Entry]) -> u64 {
    entries.iter().map(entry_bytes).sum()
}

fn entry_bytes(entry: &Entry) -> u64 {
    entry.size.unwrap_or(0) + ENTRY_OVERHEAD_BYTES
}

/// Whether a pack ends after this entry. The hash of the entry's name decides, with a chance in proportion to its size,
/// so that packs have [`MEAN_PACK_BYTES`] on average. If bytes were counted instead, one new file would move the ends
/// of all later packs.
fn ends_pack(entry: &Entry) -> bool {
    let hash = Sha256::digest(entry.name.as_os_str().as_bytes());
    let draw = u32::from_le_bytes([hash[0], hash[1], hash[2], hash[3]]);
    u64::from(draw) % MEAN_PACK_BYTES < entry_bytes(entry)
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    fn file(name: &str, bytes: u64) -> Entry {
        Entry { local: PathBuf::new(), name: format!("work/{name}").into(), size: Some(bytes) }
    }

    fn names(entries: Vec<Entry>) -> Vec<Vec<PathBuf>> {
        divide(entries).iter().map(|pack| pack.iter().map(|entry| entry.name.clone()).collect()).collect()
    }

    #[test]
    fn only_an_empty_top_folder_is_a_pack_by_itself() {
        let top = Entry { local: PathBuf::new(), name: "work".into(), size: None };
        assert_eq!(names(vec![top.clone()]), [[PathBuf::from("work")]]);
        assert_eq!(names(vec![top, file("model", 1 << 30)]), [[PathBuf::from("work/model")]]);
    }

    #[test]
    fn a_new_file_changes_only_its_own_pack() {
        let mut entries: Vec<_> = (0..2_000).map(|number| file(&format!("data/{number}"), 200_000)).collect();
        entries.extend([file("a.py", 100), file("train.py", 100), file("data/5.bin", 1 << 30)]);
        let before = names(entries.clone());
        assert_eq!(before.concat().len(), entries.len());
        assert!((10..50).contains(&before.len()), "{} packs", before.len());
        assert!(before.contains(&vec!["work/a.py".into(), "work/train.py".into()]));
        assert!(before.contains(&vec!["work/data/5.bin".into()]));

        entries.reverse();
        entries.push(file("data/10-new", 200_000));
        let after = names(entries);
        assert_eq!(before.iter().filter(|pack| !after.contains(pack)).count(), 1);
    }
}
