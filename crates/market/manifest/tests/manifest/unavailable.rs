//! Features of the format that no provider supports yet are parsed, and reported with their position.

use iono_manifest::parse;

const GOOD: &str = r#"version: "1.0"
endpoints:
services:
  web:
    image: nginx:1.27
    expose:
      - port: 8080
        as: 80
        to:
          - global: true
      - port: 9000
        to:
          - global: true
      - port_range: 9100-9102
        to:
          - service: web
profiles:
  mode: provider
  duration: 2h
  compute:
    web: {resources: {cpu: {units: 0.5}, memory: {size: 128Mi}, storage: {size: 1Gi}}}
  placement:
    anywhere: {pricing: {web: {token: SPON, amount: 0.5}}}
deployment:
  web: {anywhere: {profile: web, count: 1}}
"#;

fn unavailable(changes: &[(&str, &str)]) -> Vec<String> {
    let text = changes.iter().fold(GOOD.to_owned(), |text, (find, replace)| {
        assert!(text.contains(find), "{find}");
        text.replacen(find, replace, 1)
    });
    let deployment = parse(&text).unwrap();
    assert_eq!(deployment.warnings, []);
    deployment.unavailable.iter().map(ToString::to_string).collect()
}

#[test]
fn supported_features_are_available() {
    assert_eq!(unavailable(&[]), Vec::<String>::new());
    assert_eq!(unavailable(&[("mode: provider", "mode: fizz")]), Vec::<String>::new());
    // HTTP has the public ports 80 and 443 in any case, and a port inside the lease has no public one.
    assert_eq!(unavailable(&[("as: 80", "as: 80\n        use_public_port: true")]), Vec::<String>::new());
    let within = ("port_range: 9100-9102", "port_range: 9100-9102\n        use_public_port: true");
    assert_eq!(unavailable(&[within]), Vec::<String>::new());
    assert_eq!(
        unavailable(&[("port: 9000", "port: 9000\n        use_public_port: false")]),
        Vec::<String>::new()
    );
}

#[test]
fn leased_addresses_are_available() {
    let declared = ("endpoints:\n", "endpoints:\n  pool: {kind: ip}\n");
    let used =
        ("- global: true\n      - port_range", "- global: true\n            ip: pool\n      - port_range");
    assert_eq!(unavailable(&[declared, used]), Vec::<String>::new());
}

#[test]
fn unsupported_features_are_reported_at_their_position() {
    for (find, replace, expected) in [
        (
            "cpu: {units: 0.5}",
            "cpu: {units: 0.5, attributes: {arch: arm64}}",
            "21:60: unavailable: arch: an order cannot ask for arm64",
        ),
        (
            "image: nginx:1.27",
            "image: nginx:1.27\n    params: {tee: cpu}",
            "6:14: unavailable: params: no provider has confidential",
        ),
        (
            "pricing:",
            "attributes: {desired_fizz: 0xab}, pricing:",
            "23:29: unavailable: attributes: one light node cannot be asked for",
        ),
        (
            "storage: {size: 1Gi}",
            "storage: {size: 1Gi}, gpu: {units: 1, attributes: {interconnect: [], vendor: {nvidia: }}}",
            "21:116: unavailable: gpu: no provider connects the GPUs",
        ),
    ] {
        let found = unavailable(&[(find, replace)]);
        assert!(found.len() == 1 && found[0].starts_with(expected), "expected {expected}\n    got {found:?}");
    }
}
