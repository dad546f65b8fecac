//! Warnings, which do not prevent a manifest: for parts of a dialect that are ignored, and for likely mistakes.

use iono_manifest::{Deployment, parse};

/// A manifest in Akash's dialect; every case changes one part of it.
const GOOD: &str = r#"version: "2.0"
services:
  web:
    image: nginx:1.27
    env:
      - MODE=live
    expose:
      - port: 8080
        as: 80
        to:
          - global: true
profiles:
  compute:
    web:
      resources:
        cpu:
          units: 0.5
        memory:
          size: 128Mi
        storage:
          size: 1Gi
  placement:
    dcloud:
      pricing:
        web:
          denom: uact
          amount: 10000
deployment:
  web:
    dcloud:
      profile: web
      count: 1
"#;

/// Ignored parts: text to replace, its replacement, and the beginning of the only warning.
const IGNORED: [(&str, &str, &str); 15] = [
    (
        "version: \"2.0\"\n",
        "version: \"2.0\"\ninclude: [other.yaml]\n",
        "2:1: warning: `include` is left out",
    ),
    (
        "version: \"2.0\"\n",
        "version: \"2.0\"\nreclamation: {min_window: 1h}\n",
        "2:1: warning: `reclamation` is left out",
    ),
    (
        "      pricing:",
        "      signedBy: {anyOf: [akash1365]}\n      pricing:",
        "24:18: warning: signedBy is left out: only governance",
    ),
    (
        "      pricing:",
        "      verification: {min_tier: 3}\n      pricing:",
        "24:7: warning: verification is left out: only governance",
    ),
    (
        "      pricing:",
        "      attributes: {host: akash}\n      pricing:",
        "24:20: warning: attributes: `host` has no meaning",
    ),
    (
        "      pricing:",
        "      attributes: {feat-persistent-storage: true}\n      pricing:",
        "24:20: warning: attributes: `feat-persistent-storage` is left out, since nobody vouches for it",
    ),
    (
        "      pricing:",
        "      attributes: {region: us-west-1}\n      pricing:",
        "24:28: warning: region is left out: `us-west-1` is no region",
    ),
    (
        "    env:",
        "    params: {permissions: {read: [logs]}}\n    env:",
        "5:14: warning: params: `permissions` is left out",
    ),
    (
        "        as: 80\n",
        "        as: 80\n        http_options: {proxy_buffer_size: 8192}\n",
        "10:24: warning: http_options: `proxy_buffer_size` is left out",
    ),
    (
        "- global: true",
        "- global: true\n            http_options: {}",
        "12:13: warning: to: `http_options` has no effect",
    ),
    (
        "port: 8080\n        as: 80",
        "port: 8080\n        use_public_port: true",
        "9:9: warning: use_public_port is left out: the provider chooses the number",
    ),
    ("denom: uact", "denom: ACT", "26:18: warning: token: `ACT` is taken as `uact`"),
    (
        "        storage:\n",
        "        gpu: {units: 1, attributes: {vendor: {nvidia: [{model: rtx4090, ram: 24Gi, interface: pcie}]}}}\n        storage:\n",
        "20:64: warning: gpu: a model has at most 16 characters in an order, so it asks for `rtx4090-24gi`",
    ),
    (
        "        storage:\n",
        "        gpu: {units: 1, attributes: {req_vram: 24, vendor: {nvidia: }}}\n        storage:\n",
        "20:38: warning: gpu: `req_vram` is left out",
    ),
    (
        "image: nginx:1.27\n",
        "image: nginx:1.27\n    depends-on: [db]\n",
        "5:5: warning: `depends-on` is read but not used",
    ),
];

/// Likely mistakes, which are read as written: the same columns.
const LIKELY_MISTAKES: [(&str, &str, &str); 13] = [
    ("- MODE=live", "- ..MODE=live", "6:9: warning: env: providers on Kubernetes refuse the name `..MODE`"),
    (
        "- MODE=live",
        "- MODE=\"live\"",
        "6:9: warning: env: the quotes are part of the value of `MODE`; write `- \"MODE=value\"`",
    ),
    ("- MODE=live", "- MODE='live'", "6:9: warning: env: the quotes are part of the value of `MODE`"),
    ("- MODE=live", "- MODE=live #123", "6:9: warning: env: the value of `MODE` ends before the ` #`"),
    ("- MODE=live", "- MODE=${MODE}", "6:9: warning: env: nothing fills in `${MODE}`, and `MODE` has it"),
    (
        "- MODE=live",
        "- MODE=a-${DB_PASSWORD:-changeme}",
        "6:9: warning: env: nothing fills in `${DB_PASSWORD}`, and `MODE`",
    ),
    ("- MODE=live", "- MODE", "6:9: warning: env: `MODE` has no value and stays empty; write `MODE=value`"),
    (
        "- MODE=live",
        "- MODE=dead\n      - MODE=live",
        "7:9: warning: env: `MODE` is set twice; this one counts",
    ),
    (
        "size: 128Mi",
        "size: 512",
        "19:17: warning: memory: `512` without a unit are bytes; write `512Mi` or `512Gi`",
    ),
    ("size: 1Gi", "size: 10", "21:17: warning: storage: `10` without a unit are bytes"),
    ("units: 0.5", "units: 500", "17:18: warning: cpu: `500` are 500 CPUs for each replica"),
    (
        "        storage:\n",
        "        gpu: {units: 1, attributes: {vendor: {nvidia: [{model: a100, ram: 80}]}}}\n        storage:\n",
        "20:75: warning: ram: `80` without a unit are bytes",
    ),
    (
        "        storage:\n",
        "        gpu: {units: 1, attributes: {vendor: {nvidia: [{model: a100}, {model: h100}]}}}\n        storage:\n",
        "20:71: warning: an order names one GPU model; it asks for the first, a100",
    ),
];

fn changed(find: &str, replace: &str) -> Deployment {
    assert_eq!(GOOD.matches(find).count(), 1, "`{find}` must stand once in the good manifest");
    parse(&GOOD.replace(find, replace)).unwrap_or_else(|problems| panic!("{replace:?}: {problems}"))
}

#[test]
fn each_gets_one_warning_at_its_position() {
    assert_eq!(parse(GOOD).unwrap().warnings, []);
    let mut wrong = Vec::new();
    for (find, replace, expected) in IGNORED.into_iter().chain(LIKELY_MISTAKES) {
        let found: Vec<String> = changed(find, replace).warnings.iter().map(ToString::to_string).collect();
        if found.len() != 1 || !found[0].starts_with(expected) {
            wrong.push(format!("{replace:?}: expected {expected}\n    got {found:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn ignored_parts_change_nothing_else() {
    let plain = parse(GOOD).unwrap();
    for (find, replace, expected) in IGNORED {
        if replace.contains("gpu") || replace.contains("use_public_port") {
            continue;
        }
        let changed = changed(find, replace);
        assert_eq!(changed.order(), plain.order(), "{expected}");
        assert_eq!(changed.services[0].service, plain.services[0].service, "{expected}");
    }
}

#[test]
fn values_are_what_the_file_says() {
    let value = |item: &str| {
        let deployment = changed("- MODE=live", item);
        deployment.services[0].service.env["MODE"].expose().to_owned()
    };
    for (item, expected) in [
        ("- MODE=\"live\"", "\"live\""),
        ("- MODE=abc #123", "abc"),
        ("- MODE=abc#123", "abc#123"),
        ("- MODE=${MODE}", "${MODE}"),
        ("- MODE", ""),
        ("- MODE=dead\n      - MODE=live", "live"),
        ("- \"MODE=abc #123: 'yes'\"", "abc #123: 'yes'"),
    ] {
        assert_eq!(value(item), expected, "{item}");
    }
}

#[test]
fn usual_values_get_no_warning() {
    for item in [
        "- MODE=live # as on the other machine",
        "- MODE=live   # todo",
        "- MODE=abc#123",
        "- MODE=x=y=z==",
        "- \"MODE=abc #123: 'yes'\"",
        "- 'MODE={\"json\": true}'",
        "- 'MODE=\"on purpose\"'",
        "- MODE=say \"hi\" twice",
        "- MODE=$HOME",
        "- MODE=\"",
    ] {
        assert_eq!(changed("- MODE=live", item).warnings, [], "{item}");
    }
    for size in ["1073741824", "\"134217728\"", "512m"] {
        assert_eq!(changed("size: 128Mi", &format!("size: {size}")).warnings, [], "{size}");
    }
    assert_eq!(changed("units: 0.5", "units: 128").warnings, []);
}

#[test]
fn no_warning_shows_a_value() {
    for item in [
        "- MODE='s3cr3t'",
        "- MODE=s3cr3t #s3cr3t",
        "- MODE=s3cr3t${A}",
        "- MODE=s3cr3t\n      - MODE=s3cr3t",
    ] {
        let shown = format!("{:?}", changed("- MODE=live", item));
        assert!(shown.contains("Warning") && !shown.contains("s3cr3t"), "{shown}");
    }
}
