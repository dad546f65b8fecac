//! Compares `provider hardware --json` with the system's own tools (SP-31): without limits, with limits of the
//! command only, and in a container with limits.

use std::path::{Path, PathBuf};
use std::process::Command;

use iono_testkit::docker;
use serde_json::Value;

use crate::common::group::Group;

const PROVIDER: &str = env!("CARGO_BIN_EXE_provider");
const MIB: u64 = 1 << 20;

fn output(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().trim().to_owned()
}

fn tool(words: &[&str]) -> String {
    output(Command::new(words[0]).args(&words[1..]))
}

/// A folder with the configuration that `provider init` writes.
struct Setup {
    dir: tempfile::TempDir,
}

impl Setup {
    fn new() -> Self {
        let setup = Self { dir: tempfile::tempdir().unwrap() };
        output(Command::new(PROVIDER).arg("--config").arg(setup.config()).arg("init"));
        setup
    }

    fn config(&self) -> PathBuf {
        self.dir.path().join("provider.toml")
    }

    /// Runs `provider hardware` as arguments of the command `before`. Storage is measured at `/`, all but a
    /// gibibyte of disk is offered.
    fn hardware(&self, before: &[&str]) -> Value {
        let config = self.config().display().to_string();
        let line = [before, &[PROVIDER, "--config", &config], &HARDWARE].concat();
        serde_json::from_str(&tool(&line)).unwrap()
    }
}

const HARDWARE: [&str; 10] = [
    "--set",
    "runtime.storage_path=/",
    "--set",
    "reserve.cpu=0",
    "--set",
    "reserve.memory=64Mi",
    "--set",
    "reserve.storage=1Gi",
    "hardware",
    "--json",
];

fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or_else(|| panic!("no number: {value}"))
}

fn threads() -> u64 {
    iono_testkit::machine::threads().unwrap()
}

fn total_memory() -> u64 {
    tool(&["awk", "/^MemTotal:/ {print $2}", "/proc/meminfo"]).parse::<u64>().unwrap() * 1_024
}

/// Name, bytes and class of the disks of `lsblk`: only fixed disks of real devices.
fn listed_disks() -> Vec<(String, u64, String)> {
    let text = tool(&["lsblk", "-b", "-d", "-J", "-o", "NAME,SIZE,ROTA,TYPE,RM,SUBSYSTEMS"]);
    let listed: Value = serde_json::from_str(&text).unwrap();
    // Before version 2.33 `lsblk` prints all values as text.
    let is = |value: &Value| *value == Value::Bool(true) || value == "1";
    let class = |disk: &Value| match disk["name"].as_str().unwrap() {
        name if name.starts_with("nvme") => "nvme",
        _ if is(&disk["rota"]) => "hdd",
        _ => "ssd",
    };
    let mut disks: Vec<_> = listed["blockdevices"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|disk| disk["type"] == "disk" && !is(&disk["rm"]) && disk["subsystems"] != "block")
        .map(|disk| {
            let text = disk["size"].as_str().map(|size| size.parse().unwrap());
            let size: u64 = text.unwrap_or_else(|| number(&disk["size"]));
            (disk["name"].as_str().unwrap().to_owned(), size, class(disk).to_owned())
        })
        .filter(|(_, size, _)| *size > 0)
        .collect();
    disks.sort();
    disks
}

fn found_disks(found: &Value) -> Vec<(String, u64, String)> {
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let disks = found["machine"]["disks"].as_array().unwrap();
    let mut disks: Vec<_> =
        disks.iter().map(|d| (text(&d["name"]), number(&d["size"]), text(&d["class"]))).collect();
    disks.sort();
    disks
}

/// Asserts that the offer is the hardware less the reserve.
fn assert_offered(found: &Value) {
    let (machine, offered) = (&found["machine"], &found["offered"]);
    assert_eq!(number(&offered["cpu"]), number(&machine["cpu"]["millicores"]));
    assert_eq!(number(&offered["memory"]), number(&machine["memory"]["usable"]) / MIB - 64);
    // Free space less the space for images; other programs write to this disk meanwhile.
    let (storage, free) = (number(&offered["storage"]) + 1_024, number(&machine["space"]["free"]) / MIB);
    assert!(free / 2 < storage && storage < free + 1_024, "{storage} of {free}");
}

/// Asserts that these limits were found, and the same hardware otherwise.
fn assert_limited(found: &Value, threads: u64, millicores: u64, bytes: u64) {
    let (cpu, memory) = (&found["machine"]["cpu"], &found["machine"]["memory"]);
    assert_eq!(number(&cpu["threads"]), threads);
    assert_eq!(number(&cpu["limit"]), millicores, "{cpu}");
    assert_eq!(number(&cpu["millicores"]), millicores.min(threads * 1_000));
    assert_eq!(number(&memory["total"]), total_memory());
    assert_eq!(number(&memory["limit"]), bytes, "{memory}");
    assert_eq!(number(&memory["usable"]), bytes);
    assert_eq!(found_disks(found), listed_disks());
    assert_offered(found);
}

#[test]
fn the_machine_is_what_its_tools_say() {
    let found = Setup::new().hardware(&[]);
    let (cpu, memory) = (&found["machine"]["cpu"], &found["machine"]["memory"]);
    assert_eq!(number(&cpu["threads"]), threads());
    assert_eq!(number(&memory["total"]), total_memory());
    let least = |limit: &Value, all: u64| limit.as_u64().map_or(all, |limit| limit.min(all));
    assert_eq!(number(&cpu["millicores"]), least(&cpu["limit"], threads() * 1_000));
    assert_eq!(number(&memory["usable"]), least(&memory["limit"], total_memory()));

    let disks = listed_disks();
    assert!(!disks.is_empty(), "this machine has no disk, so that nothing is compared");
    assert_eq!(found_disks(&found), disks);
    let [blocks, size]: [u64; 2] = ["%b", "%S"].map(|f| tool(&["stat", "-f", "-c", f, "/"]).parse().unwrap());
    assert_eq!(number(&found["machine"]["space"]["total"]), blocks * size);
    assert_offered(&found);
}

/// Containers are not the daemon's children, so limits of its service manager do not apply to them.
#[test]
fn limits_of_the_process_itself_do_not_count() {
    let (setup, group) = (Setup::new(), Group::new(1_500, 512 * MIB));
    let allowed = tool(&["awk", "/^Cpus_allowed_list:/ {print $2}", "/proc/self/status"]);
    let first = allowed.split([',', '-']).next().unwrap();
    let found = setup.hardware(&["sh", "-c", &group.enter(), "sh", "taskset", "-c", first]);
    let free = setup.hardware(&[]);
    assert_eq!(
        (&found["machine"]["cpu"], &found["machine"]["memory"]),
        (&free["machine"]["cpu"], &free["machine"]["memory"])
    );
    assert_eq!(number(&found["machine"]["cpu"]["threads"]), threads());
    assert_offered(&found);
}

#[tokio::test]
async fn limits_of_a_container_count() {
    docker::hello_image().await.unwrap();
    let setup = Setup::new();
    let config = setup.config().display().to_string();
    let (binary, settings) = (format!("{PROVIDER}:{PROVIDER}:ro"), format!("{config}:{config}:ro"));
    // The binary needs this machine's libraries.
    let libraries: Vec<String> = ["/usr", "/lib", "/lib64"]
        .into_iter()
        .filter(|folder| Path::new(folder).exists())
        .flat_map(|folder| ["-v".to_owned(), format!("{folder}:{folder}:ro")])
        .collect();
    let libraries: Vec<&str> = libraries.iter().map(String::as_str).collect();
    let line = [
        &["run", "--rm", "--network", "none", "--cpus", "0.75", "--memory", "256m"],
        libraries.as_slice(),
        &["-v", &binary, "-v", &settings, "--entrypoint", PROVIDER, docker::HELLO, "--config", &config],
        &HARDWARE,
    ]
    .concat();
    let found: Value = serde_json::from_str(&docker::run(&line).await.unwrap()).unwrap();
    // The engine may be confined to fewer threads than the machine has.
    let run = ["run", "--rm", "--network", "none", "--entrypoint", "/usr/bin/nproc"];
    let nproc = [run.as_slice(), &libraries, &[docker::HELLO]].concat();
    let threads = docker::run(&nproc).await.unwrap().trim().parse().unwrap();
    assert_limited(&found, threads, 750, 256 * MIB);
}
