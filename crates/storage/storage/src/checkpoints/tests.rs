use std::io::Cursor;

use alloy_primitives::B256;
use md5::{Digest as _, Md5};

use super::*;

fn target(key: &str) -> ObjectName {
    ObjectName::new("bucket", key).unwrap()
}

/// The checkpoints of an upload that began at an offset, and has committed these texts one by one.
fn entries_of(key: &str, start_offset: u64, segments: &[&str], modified: u64) -> Vec<Entry> {
    let run = Run::new(&target(key), start_offset);
    let mut sent = String::new();
    let entry = |segment: &&str| {
        sent += segment;
        let name = run.name_after(sent.len() as u64);
        let etag = hex::encode(Md5::digest(&sent));
        Entry { name, size: segment.len() as u64, modified, hash: B256::ZERO, etag }
    };
    segments.iter().map(entry).collect()
}

#[tokio::test]
async fn an_upload_continues_after_the_checkpoints_that_its_file_still_has() {
    let mut with_gap = entries_of("file", 0, &["xx", "yy", "zz", "ww"], 0);
    with_gap.remove(1);
    let short = entries_of("file", 0, &["aa"], 0);
    let long = entries_of("file", 0, &["aa", "bb", "cc"], 0);
    let later = entries_of("file", 6, &["dd", "ee"], 0);
    let entries = [with_gap, short, long, later].into_iter().flatten();
    let checkpoints: Vec<_> = entries.map(|entry| Checkpoint::of(entry).unwrap()).collect();

    for (content, offset, expected_ends) in [
        ("aabbccdd", 0, vec![2, 4, 6]),
        ("aabbc", 0, vec![2, 4]),
        ("aaBbcc", 0, vec![2]),
        ("Aabbcc", 0, vec![]),
        ("xxyyzzww", 0, vec![2]),
        ("aabbccddee", 6, vec![8, 10]),
        ("aabbddee", 4, vec![]),
    ] {
        let runs = runs_from(&checkpoints, offset);
        let matching = first_matching(runs, &mut Cursor::new(content)).await.unwrap();
        let ends: Vec<u64> = matching.iter().map(|checkpoint| checkpoint.end).collect();
        assert_eq!(ends, expected_ends, "{content} from {offset}");
    }
}

#[test]
fn checkpoints_are_kept_for_a_week_after_the_last_one_of_their_object() {
    let entries = [
        entries_of("abandoned", 0, &["aa"], 0),
        entries_of("continued", 0, &["aa"], 0),
        entries_of("continued", 2, &["bb"], DAY),
    ]
    .concat();
    assert!(abandoned_folders(&entries, WEEK).is_empty());
    let expected = ObjectName::internal(&folder_of(&target("abandoned")));
    assert_eq!(abandoned_folders(&entries, WEEK + 1), [expected]);
}
