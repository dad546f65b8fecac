//! The backup of a large tree, for `make soak`. `BACKUP_FILES` and `BACKUP_MIB` choose another size.

#![expect(clippy::print_stdout, reason = "`make soak` shows the figures")]

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::time::Instant;

use iono_e2e::Network;
use iono_e2e::storage::StorageNetwork;
use iono_time::DAY;
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::Value;

use super::{DESCRIBE, MAKE_TREE, MIB, Scene};
use crate::storage::accounts::{accounts, until_each};

/// Dollars for a terabyte and 30 days. At the price of other tests, the deposit would not last two days.
const PRICE: f64 = 400.0;
const FILES_IN_FOLDER: u64 = 200;
const MAX_SMALL_BYTES: u64 = 8 << 10;
const NAME_ENDS: [&str; 7] = [".txt", " with spaces ", "-ünï-日本", "\nline", "%2F+&?#", "\\'\"*", "."];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes 27 GB of disk: make soak PARTS=backup"]
async fn a_large_tree_is_stored_twice_and_restored_after_its_removal() {
    let files = setting("BACKUP_FILES", 50_000);
    let mut random = StdRng::seed_from_u64(setting("SEED", 1));
    let scene = start().await;
    scene.shell(MAKE_TREE).await;
    let small_bytes: u64 = (0..files).map(|number| write_small(&scene, number, &mut random)).sum();
    write_large(&scene, setting("BACKUP_MIB", 6 << 10), &mut random);
    println!("{files} small files have {small_bytes} bytes");
    timed(&scene, "put --archive tree backup/tree").await;

    let changed = (0..files).step_by(100);
    let changed_bytes: u64 = changed.clone().map(|number| write_small(&scene, number, &mut random)).sum();
    let allowed_bytes = changed_bytes * 11 / 10 + 1_024 * changed.count() as u64;
    let sent_bytes = bytes_to_sockets(&scene, "put --archive tree backup/tree").await;
    println!(
        "{changed_bytes} bytes have changed; the second put sent {sent_bytes}, and may send {allowed_bytes}"
    );
    let expected = scene.shell(&format!("cd tree; {DESCRIBE}")).await;
    assert_eq!(restore(&scene, "get").await, expected);

    let yesterday = scene.shell("date -u +%FT%TZ; sleep 1").await;
    timed(&scene, "rm --recursive backup/tree").await;
    pass_a_day(&scene.storage).await;
    // The machine has lost its cache too.
    std::fs::remove_dir_all(scene.storage.owner.home().join("storage")).unwrap();
    assert_eq!(timed(&scene, "ls backup").await, Value::Array(Vec::new()));
    assert_eq!(restore(&scene, &format!("get --at {yesterday}")).await, expected);
    assert!((changed_bytes..=allowed_bytes).contains(&sent_bytes));
}

fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().unwrap())
}

async fn start() -> Scene {
    let mut storage = StorageNetwork::start(Network::start().await.unwrap(), 3, 3_600).await.unwrap();
    for holder in &mut storage.holders {
        holder.set("storage.price", &PRICE.to_string()).unwrap();
        holder.start(None).await.unwrap();
    }
    Scene::with(storage).await
}

/// Gives a file new content, and returns its size.
fn write_small(scene: &Scene, number: u64, random: &mut StdRng) -> u64 {
    let folder = scene.folder.join(format!("tree/many/{}", number / FILES_IN_FOLDER));
    let end = NAME_ENDS[number as usize % NAME_ENDS.len()];
    let size = random.random_range(0..=MAX_SMALL_BYTES);
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join(format!("{number}{end}")), noise(size, random)).unwrap();
    size
}

/// The file is sparse, to spare the disk. Each mebibyte differs, so that one in the wrong place is noticed.
fn write_large(scene: &Scene, mebibytes: u64, random: &mut StdRng) {
    let file = File::create(scene.folder.join("tree/disk.img")).unwrap();
    file.set_len(mebibytes * MIB).unwrap();
    for number in 0..mebibytes {
        let offset = number * MIB + random.random_range(0..MIB - MAX_SMALL_BYTES);
        file.write_all_at(&noise(MAX_SMALL_BYTES, random), offset).unwrap();
    }
}

fn noise(size: u64, random: &mut StdRng) -> Vec<u8> {
    let mut bytes = vec![0; size as usize];
    blake3::Hasher::new_keyed(&random.random()).finalize_xof().fill(&mut bytes);
    bytes
}

async fn timed(scene: &Scene, line: &str) -> Value {
    let began = Instant::now();
    let report = scene.run(line, 0).await;
    println!("{line}: {:.0?}, {report}", began.elapsed());
    report
}

/// Runs a command, and counts all that the kernel takes from it for any socket. That includes TLS and the chain's RPC.
async fn bytes_to_sockets(scene: &Scene, line: &str) -> u64 {
    let command = scene.command(line).into_std();
    let traces = tempfile::tempdir().unwrap();
    let mut traced = tokio::process::Command::new("strace");
    traced.args([
        "-ff",
        "--seccomp-bpf",
        "-y",
        "-s0",
        "-e",
        "trace=write,writev,sendto,sendmsg,sendfile",
        "-o",
    ]);
    traced.arg(traces.path().join("thread")).arg(command.get_program()).args(command.get_args());
    traced.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let began = Instant::now();
    let output = traced.current_dir(&scene.folder).kill_on_drop(true).output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    println!("{line}: {:.0?}", began.elapsed());

    let mut bytes = 0;
    for trace in traces.path().read_dir().unwrap() {
        let calls = std::fs::read_to_string(trace.unwrap().path()).unwrap();
        let sends = calls.lines().filter(|call| call.contains("<socket:"));
        bytes += sends.filter_map(|call| call.rsplit_once(" = ")?.1.parse::<u64>().ok()).sum::<u64>();
    }
    bytes
}

/// Describes the restored tree, and removes it.
async fn restore(scene: &Scene, get: &str) -> String {
    timed(scene, &format!("{get} --archive backup/tree restored")).await;
    let description = scene.shell(&format!("cd restored; {DESCRIBE}")).await;
    scene.shell("chmod -R u+w restored; rm -r restored").await;
    description
}

/// Holders bill and delete by the chain's time. This waits until each was paid for the day.
async fn pass_a_day(storage: &StorageNetwork) {
    let before = accounts(storage).await;
    storage.network.anvil.advance(DAY).await.unwrap();
    until_each(storage, "the rent of a day", |place, now| {
        let terabytes = before[place].bytes as f64 / 1e12;
        now.paid > before[place].owed + 0.9 * PRICE * terabytes / 30.0
    })
    .await;
    println!("a day has passed: {before:?} became {:?}", accounts(storage).await);
}
