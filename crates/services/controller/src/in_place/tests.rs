use super::*;
use crate::workload::tests::workload;

const SHOP: &str = "
services:
  api: {image: 'shop:1', ports: [8080]}
  db: {image: 'postgres:17', volumes: ['data:/data']}
volumes: {data: {x-size: 1g}}";

fn restarted(before: &LeaseManifest, after: &LeaseManifest) -> Vec<String> {
    let changed = after.services.iter().filter(|service| before.service(&service.name) != Some(service));
    changed.map(|service| service.name.clone()).collect()
}

#[test]
fn an_update_changes_only_the_containers_that_differ_and_names_its_version() {
    let first = workload(SHOP, None);
    let running = &first.manifest.lease;
    let cases = [
        (workload(&SHOP.replace("shop:1", "shop:2"), None), vec!["api"], false),
        (workload(&SHOP.replace("postgres:17", "postgres:18"), None), vec!["db"], true),
        (workload(SHOP, Some("/health")), vec![], false),
    ];
    for (next, expected, needs_snapshot) in cases {
        let known = [first.clone(), next.clone()];
        let updated = manifest_for(&next, running);
        assert_eq!(restarted(running, updated.manifest()), expected);
        assert_eq!(touches_data(running, updated.manifest()), needs_snapshot, "{expected:?}");
        assert_eq!(version_of(&updated, &known), Some(next.version));

        let back = manifest_for(&first, updated.manifest());
        assert_eq!(back.manifest(), running, "the containers that still run are kept");
        assert_eq!(version_of(&back, &known), Some(first.version));
    }
}

#[test]
fn an_ordered_manifest_names_its_version_unless_it_is_forged() {
    let known = [workload(SHOP, None)];
    let mut manifest = known[0].manifest.lease.clone();
    assert_eq!(
        version_of(&SaltedManifest::new(B256::ZERO, manifest.clone()), &known),
        Some(known[0].version)
    );

    manifest.services[0].image = "miner".to_owned();
    let salt_of_update = manifest_for(&known[0], &manifest).salt();
    for salt in [B256::ZERO, salt_of_update] {
        assert_eq!(version_of(&SaltedManifest::new(salt, manifest.clone()), &known), None);
    }
}

#[test]
fn only_another_image_from_a_registry_is_downloaded() {
    let running = workload(SHOP, None).manifest.lease;
    for (old, new, expected) in [
        ("ports: [8080]", "ports: [8080], environment: {A: b}", true),
        ("ports: [8080]", "ports: [8080], pull_policy: always", false),
        ("shop:1", "shop:2", false),
    ] {
        let next = workload(&SHOP.replace(old, new), None).manifest.lease;
        assert_eq!(needs_no_download(&running, &next), expected, "{new}");
    }
}

#[test]
fn other_volumes_need_another_lease() {
    let running = workload(SHOP, None).manifest.lease;
    for (old, new, expected) in [
        ("postgres:17", "postgres:18", true),
        ("ports: [8080]", "ports: [8080], mem_limit: 2g", true),
        ("x-size: 1g", "x-size: 2g", false),
        ("db:", "database:", false),
    ] {
        let next = workload(&SHOP.replace(old, new), None).manifest.lease;
        assert_eq!(has_same_volumes(&running, &next), expected, "{new}");
    }
}

#[test]
fn a_new_price_is_at_most_twice_what_the_resources_explain() {
    let sized = |size: &str| {
        let compose = format!("services: {{api: {{image: shop, ports: [8080], {size}}}}}");
        workload(&compose, None).manifest.lease
    };
    let running = sized("cpus: 1, mem_limit: 1g");
    for (size, expected) in [
        ("cpus: 1, mem_limit: 1280m", Rate(250)),
        ("cpus: 4, mem_limit: 2g", Rate(800)),
        ("cpus: 0.5, mem_limit: 512m", Rate(200)),
        ("cpus: 1, mem_limit: 1g, gpus: all", Rate::MAX),
    ] {
        assert_eq!(max_rate(&running, &sized(size), Rate(100)), expected, "{size}");
    }
}
