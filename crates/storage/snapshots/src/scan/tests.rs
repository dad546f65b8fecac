use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

use super::*;

fn declared() -> [DeclaredVolume; 2] {
    let place =
        |volume: &str| ReplicaVolume { service: "db".to_owned(), replica: 0, volume: volume.to_owned() };
    ["a", "ab"].map(|volume| DeclaredVolume { place: place(volume), bytes: 1 << 20 })
}

/// Each file has 600 bytes.
fn archive(paths: &[&str]) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for path in paths {
        let mut header = tar::Header::new_gnu();
        header.set_size(600);
        builder.append_data(&mut header, path, &[7; 600][..]).unwrap();
    }
    builder.into_inner().unwrap()
}

#[test]
fn the_range_of_each_volume_is_an_archive_of_its_files() {
    let long = format!("db/0/ab/{}", "x".repeat(2_000));
    let whole = archive(&["db/0/a/1", "db/0/a/2", &long]);
    let found = scan(&whole[..], &declared()).unwrap();
    assert_eq!(found.iter().map(|volume| volume.file_bytes).collect::<Vec<_>>(), [1_200, 600]);
    for (volume, paths) in found.iter().zip([&["db/0/a/1", "db/0/a/2"][..], &[&long]]) {
        let part = &whole[volume.range.start as usize..volume.range.end as usize];
        assert_eq!([part, &[0; 1_024]].concat(), archive(paths));
    }
}

#[test]
fn an_archive_that_is_cut_anywhere_is_refused() {
    let whole = archive(&["db/0/a/1", "db/0/ab/1", "db/0/ab/2"]);
    for length in 0..whole.len() {
        assert!(scan(&whole[..length], &declared()).is_err(), "{length}");
    }
}

#[test]
fn an_archive_with_other_volumes_is_refused() {
    for (paths, cause) in [
        (&[][..], "it lacks the volume db/0/a"),
        (&["db/0/a/1"], "it lacks the volume db/0/ab"),
        (&["db/0/a/1", "db/1/a/1"], "it has an entry outside of its volume"),
        (&["db/0/a/1", "db/0/ab/1", "db/0/a/2"], "it has an entry outside of its volume"),
    ] {
        assert_eq!(scan(&archive(paths)[..], &declared()).unwrap_err().to_string(), cause);
    }
}

#[test]
fn no_header_leads_to_a_range_outside_of_the_archive() {
    for seed in 0..2_000 {
        let mut random = StdRng::seed_from_u64(seed);
        let mut bytes = archive(&["db/0/a/1", "db/0/a/2", "db/0/ab/1"]);
        let block = &mut bytes[random.random_range(0..3) * 1_536..][..512];
        let mut header = tar::Header::from_byte_slice(block).clone();
        header.set_size(u64::MAX >> random.random_range(0..64));
        header.as_mut_bytes()[random.random_range(0..512)] = random.random();
        header.set_cksum();
        block.copy_from_slice(header.as_bytes());
        for volume in scan(&bytes[..], &declared()).unwrap_or_default() {
            assert!(
                volume.range.start < volume.range.end && volume.range.end < bytes.len() as u64,
                "seed {seed}"
            );
        }
    }
}
