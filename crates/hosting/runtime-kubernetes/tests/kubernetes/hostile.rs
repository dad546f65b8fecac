//! Hostile manifests are refused by the manifest's own checks, before they reach a cluster, and with a limited
//! amount of memory. `make bench` measures the time.
//!
//! The tests of `crates/market/manifest` cover recursive aliases and long files, those of `crates/market/lease-api` the size of
//! request bodies.

#![allow(clippy::print_stderr)]

use std::io::Write as _;

use iono_manifest::{LeaseManifest, parse, resolve};

use crate::common::attempts::{Attempts, Layer};

/// Most memory that refusing a manifest may take.
const MAX_MEMORY_BYTES: u64 = 64 << 20;

/// A valid manifest with one service; attacks add lines to it.
const VALID_MANIFEST: &str = r#"version: "1.0"
services:
  web:
    image: app
    expose:
      - port: 8080
        to:
          - global: true
    params:
      storage:
        data:
          mount: /data
profiles:
  name: app
  mode: provider
  duration: 1h
  compute:
    web:
      resources:
        cpu:
          units: 0.1
        memory:
          size: 64Mi
        storage:
          - size: 64Mi
          - name: data
            size: 1Mi
  placement:
    anywhere:
      pricing:
        web:
          token: USDC
          amount: 1
deployment:
  web:
    anywhere:
      profile: web
      count: 1
"#;

#[test]
fn a_manifest_cannot_ask_for_the_host() {
    let mut attempts = Attempts::default();
    parse(VALID_MANIFEST).unwrap();
    let lines: [(&'static str, &str, &str, &str); 8] = [
        ("a privileged container", "    expose:", "    privileged: true\n", "5:5"),
        ("rights of the kernel", "    expose:", "    cap_add: [SYS_ADMIN]\n", "5:5"),
        ("the node's network", "    expose:", "    hostNetwork: true\n", "5:5"),
        ("the node's processes", "    expose:", "    hostPID: true\n", "5:5"),
        ("another service account", "    expose:", "    serviceAccountName: default\n", "5:5"),
        ("a folder of the node", "          mount: /data", "          hostPath: /\n", "12:11"),
        ("another runtime", "    expose:", "    runtimeClassName: host\n", "5:5"),
        ("a port of the node", "        to:", "        hostPort: 22\n", "7:9"),
    ];
    for (what, before, line, place) in lines {
        let text = VALID_MANIFEST.replacen(before, &format!("{line}{before}"), 1);
        let problems = parse(&text).unwrap_err().to_string();
        let key = line.trim().split(':').next().unwrap();
        let expected = format!("{place}: error: ");
        assert!(
            problems.starts_with(&expected) && problems.contains(&format!("unknown key `{key}`")),
            "{problems}"
        );
        attempts.refused(what, format!("manifest: {}", line.trim()), Layer::ManifestCheck, problems);
    }
    for path in ["/proc", "/sys/fs/cgroup", "/dev", "/data/../.."] {
        let problems = parse(&VALID_MANIFEST.replace("mount: /data", &format!("mount: {path}")))
            .unwrap_err()
            .to_string();
        assert!(problems.starts_with("12:18: error: "), "{problems}");
        attempts.refused("a mount over the system", format!("mount: {path}"), Layer::ManifestCheck, problems);
    }
    // A client other than `iono` may send an unchecked canonical manifest.
    let bytes = resolve(&parse(VALID_MANIFEST).unwrap(), |_| unreachable!()).unwrap().canonical();
    let text = String::from_utf8(bytes).unwrap();
    assert!(LeaseManifest::decode(text.as_bytes()).is_ok());
    for (what, find, replace) in [
        ("a privileged container", "\"volumes\":", "\"privileged\":true,\"volumes\":"),
        ("the node's network", "\"volumes\":", "\"hostNetwork\":true,\"volumes\":"),
        ("a folder of the node", "\"mount\":\"/data\"", "\"hostPath\":\"/\",\"mount\":\"/data\""),
        ("a mount over the system", "\"/data\"", "\"/proc\""),
    ] {
        let changed = text.replacen(find, replace, 1);
        assert_ne!(changed, text);
        let refused = LeaseManifest::decode(changed.as_bytes()).unwrap_err().to_string();
        attempts.refused(what, format!("bytes: {replace}"), Layer::CanonicalForm, refused);
    }
    attempts.print();
}

/// Refusing a manifest takes limited memory, however large it would be when expanded.
#[test]
fn a_manifest_cannot_unfold_without_end() {
    let mut attempts = Attempts::default();
    let peak = || {
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        let line = status.lines().find(|line| line.starts_with("VmHWM:")).unwrap();
        line.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap() << 10
    };
    let mut try_it = |what, how: &str, layer, refuse: &dyn Fn() -> String| {
        let before = peak();
        let refused = refuse();
        let grown = peak() - before;
        assert!(grown < MAX_MEMORY_BYTES, "{what}: {grown} bytes");
        attempts.refused(what, how, layer, refused);
    };
    let yaml = |text: String| move || parse(&text).unwrap_err().to_string();
    let bytes = |bytes: Vec<u8>| move || LeaseManifest::decode(&bytes).unwrap_err().to_string();
    let merges = (1..60).fold("a0: &a0 {k: v}\n".to_owned(), |text, n| {
        let before = n - 1;
        format!("{text}a{n}: &a{n} {{<<: [*a{before}, *a{before}, *a{before}], k{n}: v}}\n")
    });
    try_it("merged maps that double", "59 merges of the one before", Layer::ManifestCheck, &yaml(merges));
    let lists = "- ".repeat(120_000);
    try_it("lists in lists", "120000 dashes on a line", Layer::ManifestCheck, &yaml(lists));
    let maps = format!("{}x", "{a: ".repeat(60_000));
    try_it("maps in maps", "60000 open maps", Layer::ManifestCheck, &yaml(maps));
    let many =
        VALID_MANIFEST.replace("    expose:", &format!("    env: [{}]\n    expose:", "A=1, ".repeat(40_000)));
    try_it("more nodes than anybody writes", "40000 variables", Layer::ManifestCheck, &yaml(many));
    let brackets = format!("{{\"version\":1,\"services\":{}", "[".repeat(65_000));
    try_it(
        "brackets in canonical bytes",
        "65000 brackets",
        Layer::CanonicalForm,
        &bytes(brackets.into_bytes()),
    );
    // Compressed bodies are not decompressed: the lease API passes on the bytes as they are.
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
    gzip.write_all(&vec![b' '; 50 << 20]).unwrap();
    let gzip = gzip.finish().unwrap();
    assert!(gzip.len() < iono_manifest::MAX_MANIFEST_BYTES, "{} bytes", gzip.len());
    try_it("a compressed body", "50 MiB of blanks in gzip", Layer::CanonicalForm, &bytes(gzip));
    attempts.print();
}
