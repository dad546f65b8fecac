//! Spellings that real files use beside the documented ones are accepted with the intended meaning.

use iono_manifest::{Deployment, Format, VolumeKind, decode_text, parse};

const HELLO: &str = include_str!("../../../../../examples/hello.yaml");

/// A minimal manifest in Akash's dialect; the tests change parts of it.
const MINIMAL: &str = r#"version: "2.0"
services:
  web: {image: x}
profiles:
  compute:
    web: {resources: {cpu: {units: 1}, memory: {size: 64Mi}, storage: {size: 64Mi}}}
  placement:
    here: {pricing: {web: {denom: uact, amount: 1}}}
deployment:
  web: {here: {profile: web, count: 1}}
"#;

fn with(changes: &[(&str, &str)]) -> Deployment {
    let text = changes.iter().fold(MINIMAL.to_owned(), |text, (find, replace)| {
        assert_eq!(text.matches(find).count(), 1, "{find}");
        text.replace(find, replace)
    });
    parse(&text).unwrap_or_else(|problems| panic!("{text}\n{problems}"))
}

/// The minimal manifest in ICL, with these keys as its price.
fn icl_with_price(keys: &str) -> String {
    MINIMAL
        .replace("\"2.0\"", "\"1.0\"")
        .replace("profiles:\n", "profiles:\n  duration: 1h\n")
        .replace("denom: uact, amount: 1", keys)
}

#[test]
fn a_price_without_a_token_is_in_dollars() {
    let price = parse(&icl_with_price("amount: 0.5")).unwrap().price;
    assert_eq!(price.denomination, "USD");
    assert_eq!(price.rate.hourly(), "0.5");

    let refused = parse(&MINIMAL.replace("denom: uact, ", "")).unwrap_err().to_string();
    assert!(refused.contains("`denom` is missing"), "{refused}");
}

#[test]
fn sizes() {
    for (memory, mebibytes) in
        [("16gi", 16_384), ("4GB", 3_815), ("15Gb", 14_306), ("2gb", 1_908), ("512m", 489), ("1 GiB", 1_024)]
    {
        let read = with(&[("memory: {size: 64Mi}", &format!("memory: {{size: {memory}}}"))]);
        assert_eq!(read.order().resources.memory, mebibytes, "{memory}");
    }
}

#[test]
fn usdc_has_several_spellings() {
    let ibc = "ibc/170C677610AC31DF0904FFE09CD3B5C657492170E7E52372E48756B71E56F2F1";
    for denom in ["uusdc", "uUSDC", "usdc", "USDC", ibc] {
        let price = with(&[("denom: uact, amount: 1", &format!("denom: {denom}, amount: 100"))]).price;
        assert_eq!((price.denomination.as_str(), price.rate.hourly().as_str()), ("USDC", "0.06"), "{denom}");
        let icl = icl_with_price(&format!("token: {denom}, amount: 1"));
        assert_eq!(parse(&icl).unwrap().price.denomination, "USDC", "{denom}");
    }
    let foreign = icl_with_price(
        "token: ibc/0973E5F82D860F674100F65F7FC0EA802CCCDA41908AA02B5062B1ADD185D3D4, amount: 1",
    );
    let refused = parse(&foreign).unwrap_err().to_string();
    assert!(refused.contains("is no token that is known here; write its symbol"), "{refused}");
}

#[test]
fn cpu_architectures() {
    let cpu = |attributes: &str| {
        let text = MINIMAL.replace("cpu: {units: 1}", &format!("cpu: {{units: 1, {attributes}}}"));
        parse(&text).map(|read| (read.warnings.len(), read.unavailable.len()))
    };
    for same in ["attributes: {arch: amd64}", "arch: amd64", "attributes: {arch: {amd64: [{model: any}]}}"] {
        assert_eq!(cpu(same).unwrap(), (0, 0), "{same}");
    }
    assert_eq!(cpu("attributes: {arch: arm64}").unwrap(), (0, 1));
    assert!(cpu("attributes: {arch: mips}").unwrap_err().to_string().contains("neither amd64 nor arm64"));
}

#[test]
fn storage_without_a_name_is_called_default() {
    let mount = ("image: x", "image: x, params: {storage: {default: {mount: /data}}}");
    let kind = |storage: &str| {
        let read = with(&[mount, ("storage: {size: 64Mi}", &format!("storage: {storage}"))]);
        let volumes = &read.services[0].service.volumes;
        assert_eq!(
            (volumes.len(), volumes[0].name.as_str(), volumes[0].mount.as_str()),
            (1, "default", "/data")
        );
        volumes[0].kind
    };
    assert_eq!(kind("{size: 1Gi, attributes: {persistent: true}}"), VolumeKind::Persistent);
    assert_eq!(kind("[{size: 1Gi}, {size: 2Gi}]"), VolumeKind::Ephemeral);
    assert_eq!(kind("{name: default, size: 1Gi}"), VolumeKind::Ephemeral);
}

#[test]
fn a_port_and_a_range_in_one_entry() {
    let expose = "image: x, expose: [{port: 80, as: 81, port_range: 100-101, to: [{global: true}]}]";
    let read = with(&[("image: x", expose)]);
    let ports: Vec<(u16, u16)> =
        read.services[0].service.expose.iter().map(|port| (port.port, port.external)).collect();
    assert_eq!(ports, [(100, 100), (101, 101), (80, 81)]);
}

#[test]
fn a_gpu_without_a_model_gets_the_model_of_another_service() {
    let text = r#"version: "2.0"
services: {a: {image: x}, b: {image: x}}
profiles:
  compute:
    a: {resources: {cpu: {units: 1}, memory: {size: 1Gi}, storage: {size: 1Gi}, gpu: {units: 1, attributes: {vendor: {nvidia: }}}}}
    b: {resources: {cpu: {units: 1}, memory: {size: 1Gi}, storage: {size: 1Gi}, gpu: {units: 1, attributes: {vendor: {nvidia: [{model: a100}]}}}}}
  placement: {p: {pricing: {a: {denom: uact, amount: 1}, b: {denom: uact, amount: 1}}}}
deployment: {a: {p: {profile: a, count: 1}}, b: {p: {profile: b, count: 1}}}
"#;
    let read = parse(text).unwrap();
    let order = read.order();
    assert_eq!((order.resources.gpus, order.resources.gpu_model.as_str()), (2, "a100"));
    let manifest = iono_manifest::resolve(&read, |_| unreachable!()).unwrap();
    manifest.check_fits(&order.resources, &order.groups).unwrap();
}

#[test]
fn numbers_out_of_range_stay_text() {
    let text = HELLO.replace(
        "    image:",
        "    args: [12e3456, 1e999, .inf, -.INF, .nan, 123456789012345678901234567890]\n    image:",
    );
    let args = &parse(&text).unwrap().services[0].service.args;
    assert_eq!(*args, ["12e3456", "1e999", ".inf", "-.INF", ".nan", "123456789012345678901234567890"]);
}

#[test]
fn versions_tiers_and_hosts() {
    for (version, format) in [
        ("2.0", Format::Akash20),
        ("2", Format::Akash20),
        ("v2.1", Format::Akash21),
        ("2.0.0", Format::Akash20),
    ] {
        assert_eq!(with(&[("\"2.0\"", version)]).format, format, "{version}");
    }
    let tier = |tiers: &str| {
        let text = HELLO.replace("  duration:", &format!("  tier: {tiers}\n  duration:"));
        parse(&text).unwrap().trust_tier
    };
    for (tiers, lowest) in
        [("community", 7), ("[secured]", 3), ("community-2", 5), ("[secured-1, community-6]", 6)]
    {
        assert_eq!(tier(tiers), lowest, "{tiers}");
    }
    let expose = "image: x, expose: [{port: 80, accept: [Shop.EXAMPLE.com], to: [{global: true}]}]";
    let read = with(&[("image: x", expose)]);
    assert_eq!(read.services[0].service.expose[0].accept, ["shop.example.com"]);
}

#[test]
fn documents() {
    let read = |text: &str| parse(text).map(|read| read.services.len());
    for text in
        [format!("{HELLO}---\n"), format!("{HELLO}---\n# nothing\n...\n"), format!("---\n---\n{HELLO}")]
    {
        assert_eq!(read(&text).unwrap(), 1, "{text}");
    }
    // The example begins with two lines of comments.
    let lines = HELLO.lines().count();
    let refused = parse(&format!("{HELLO}---\n{HELLO}")).unwrap_err().to_string();
    assert!(
        refused.contains(&format!("a manifest is one document, and another begins at line {}", lines + 4)),
        "{refused}"
    );
}

#[test]
fn encodings_and_line_ends_make_no_difference() {
    let env = "    env:\n      - WORD=größer 🚀 # groß\n      - |\n        LINES=a\n        b\n";
    let text = HELLO.replace("    env:\n", env);
    let plain = parse(&text).unwrap();
    let lines = text.replace('\n', "\r\n");
    for text in [&text, &lines] {
        let wide = |bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            format!("\u{feff}{text}").encode_utf16().flat_map(bytes).collect()
        };
        for bytes in [
            text.as_bytes().to_vec(),
            format!("\u{feff}{text}").into_bytes(),
            wide(u16::to_le_bytes),
            wide(u16::to_be_bytes),
        ] {
            let read = parse(&decode_text(&bytes).unwrap()).unwrap();
            assert_eq!((read.order(), &read.warnings), (plain.order(), &plain.warnings));
            assert_eq!(read.services[0].service, plain.services[0].service);
        }
    }
    assert_eq!(parse(&format!("\u{feff}{text}")).unwrap().order(), plain.order());
}
