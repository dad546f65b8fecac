use iono_client::Manifest;
use iono_primitives::{Attributes, Region};

use super::*;

fn services(compose: &str) -> Vec<Service> {
    let deployment = Manifest::from_text(compose).parse().unwrap();
    deployment.services.into_iter().map(|entry| entry.service).collect()
}

/// The workload of a Compose file.
pub(crate) fn workload(compose: &str, health_path: Option<&str>) -> Workload {
    let services = services(compose);
    let options = TargetOptions { health_path: health_path.map(str::to_owned), ..TargetOptions::default() };
    let target = Target::choose(&services, &options).unwrap();
    let version = services.iter().map(Service::version).max().unwrap();
    let lease = LeaseManifest { endpoints: Vec::new(), services, version };
    let placement = serde_json::json!({
        "light_nodes": false, "region": Region::ANY, "strict_region": false, "verified": false, "attested": false,
        "trust_tier": 0, "attributes": Attributes::default(), "providers": [],
    });
    let manifest =
        serde_json::from_value(serde_json::json!({"lease": lease, "placement": placement})).unwrap();
    Workload::new(manifest, target, Vec::new(), Vec::new())
}

#[test]
fn only_a_health_path_that_the_owner_has_named_outlasts_its_manifest() {
    let plain = "services: {web: {image: nginx, ports: [80]}}";
    let checked =
        "services: {web: {image: nginx, ports: [80], healthcheck: {test: 'curl -f http://localhost/ready'}}}";
    for (compose, option, probed, named) in [
        (plain, None, None, None),
        (plain, Some("/health"), Some("/health"), Some("/health")),
        (checked, None, Some("/ready"), None),
        (checked, Some("/health"), Some("/health"), Some("/health")),
    ] {
        let workload = workload(compose, option);
        assert_eq!(workload.target.health_path.as_deref(), probed);
        assert_eq!(workload.named_health_path().map(String::as_str), named, "{compose}");
    }
}

#[test]
fn the_target_is_the_only_public_port_or_the_named_one() {
    let one = "services: {db: {image: redis}, web: {image: nginx, ports: ['80:3000']}}";
    let two = "services: {api: {image: a, ports: ['80:4000']}, web: {image: b, ports: ['80:3000']}}";
    let none = "services: {web: {image: nginx}}";
    let cases = [
        (one, None, None, Ok(("web", 3000))),
        (one, Some("db"), Some(6379), Ok(("db", 6379))),
        (one, Some("web"), Some(3000), Ok(("web", 3000))),
        (one, Some("web"), Some(80), Err(ErrorKind::Usage)),
        (one, Some("cache"), None, Err(ErrorKind::Usage)),
        (two, None, None, Err(ErrorKind::Manifest)),
        (two, Some("api"), None, Ok(("api", 4000))),
        (two, None, Some(3000), Ok(("web", 3000))),
        (none, None, None, Err(ErrorKind::Manifest)),
        (none, None, Some(80), Ok(("web", 80))),
    ];
    for (compose, service, port, expected) in cases {
        let options = TargetOptions { service: service.map(str::to_owned), port, health_path: None };
        let chosen = Target::choose(&services(compose), &options);
        let chosen = chosen.as_ref().map(|target| (target.service.as_str(), target.port));
        assert_eq!(chosen.map_err(|error| error.kind), expected, "{compose} {options:?}");
    }
}

#[test]
fn a_persistent_volume_is_refused_with_its_place() {
    let compose = "services: {db: {image: redis, volumes: ['data:/data']}}\nvolumes: {data: {}}";
    assert_eq!(require_replaceable(&services(compose), true), Ok(()));
    let refusal = require_replaceable(&services(compose), false).unwrap_err();
    assert_eq!(
        refusal.message,
        "`db` keeps data in the persistent volume at /data, and replacing a replica would delete it"
    );
}

#[test]
fn a_private_manifest_is_valid_and_orders_no_port() {
    let services = services("services: {web: {image: nginx, ports: ['80:3000', '5432:5432', '53:53/udp']}}");
    let version = services[0].version();
    let mut manifest = LeaseManifest { endpoints: Vec::new(), services, version };
    make_private(&mut manifest);
    let text = String::from_utf8(manifest.canonical()).unwrap();
    assert_eq!(LeaseManifest::decode(text.as_bytes()).unwrap().services[0].expose.len(), 3);
    assert_eq!(Manifest::from_text(text).parse().unwrap().order().resources.endpoints, 0);
}
