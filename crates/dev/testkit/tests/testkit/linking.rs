//! What a package links, directly or through others: daemons stay off the tenant's client, and rules off the network.

use std::collections::BTreeSet;
use std::path::Path;

use regex::Regex;

use crate::layout::{own_dependencies, read_manifest};
use crate::manifests::sources;
use crate::modules::packages;

const TENANTS_CLIENT: &str = "crates/clients/client";

/// All packages that link the tenant's client. Each of them is compiled again after a change in how a tenant orders.
const USERS_OF_THE_CLIENT: [&str; 20] = [
    // These rent, or act for a tenant. A Slark node rents for its spot checks.
    "bench",
    "cli",
    "crates/clients/jobs",
    "crates/clients/ssh",
    "crates/functions/functions",
    "crates/portal/mcp",
    "crates/portal/operations",
    "crates/portal/portal-api",
    "crates/services/commands",
    "crates/services/controller",
    "crates/services/hosted",
    "crates/services/watch",
    "crates/storage/buckets",
    "crates/storage/snapshots",
    "slark/node",
    // These rent nothing, but their released signatures name `Client`.
    "crates/clients/economy",
    "crates/storage/storage",
    "crates/usage/vpn",
    // These are built on the economy and on storage.
    "crates/clients/admin",
    "crates/storage/s3",
];

/// Libraries that open connections.
const NETWORK_LIBRARIES: [&str; 6] = ["alloy-transport", "hyper", "mio", "rustls", "socket2", "sqlx"];

/// The folders of a package and of all the workspace's packages that it links.
fn linked_packages(root: &Path, package: &str) -> BTreeSet<String> {
    let mut linked = BTreeSet::new();
    let mut unvisited = vec![package.to_owned()];
    while let Some(next) = unvisited.pop() {
        if linked.insert(next.clone()) {
            unvisited.extend(own_dependencies(root, &next));
        }
    }
    linked
}

/// The names of the libraries of others that a package's manifest lists, apart from those for its tests.
fn listed_libraries(root: &Path, package: &str) -> Vec<String> {
    let manifest = read_manifest(&root.join(package));
    let Some(dependencies) = manifest.get("dependencies") else { return Vec::new() };
    dependencies.as_table().unwrap().keys().filter(|name| !name.starts_with("iono-")).cloned().collect()
}

/// The names of all libraries of others that a package links, with the features that the whole workspace turns on.
fn linked_libraries(root: &Path, package: &str) -> BTreeSet<String> {
    let lock: toml::Table = std::fs::read_to_string(root.join("Cargo.lock")).unwrap().parse().unwrap();
    let locked = lock["package"].as_array().unwrap();
    let mut linked = BTreeSet::new();
    let mut unvisited: Vec<String> =
        linked_packages(root, package).iter().flat_map(|own| listed_libraries(root, own)).collect();
    while let Some(name) = unvisited.pop() {
        if !linked.insert(name.clone()) {
            continue;
        }
        let versions = locked.iter().filter(|library| library["name"].as_str() == Some(&name));
        for dependency in versions.filter_map(|library| library.get("dependencies")?.as_array()).flatten() {
            // The lock file adds the version to the name of a library that it has twice.
            let name = dependency.as_str().unwrap().split(' ').next().unwrap();
            unvisited.push(name.to_owned());
        }
    }
    linked
}

/// The crates that the page on the architecture marks with "no I/O".
fn crates_of_rules(root: &Path) -> Vec<String> {
    let page = std::fs::read_to_string(root.join("docs/internals/architecture.md")).unwrap();
    let row = Regex::new(r"(?m)^\| `(\w+/[\w-]+)` \|.*no I/O").unwrap();
    row.captures_iter(&page).map(|found| format!("crates/{}", &found[1])).collect()
}

#[test]
fn only_the_listed_packages_link_the_tenants_client() {
    let root = iono_testkit::repo_root().unwrap();
    let mut users: BTreeSet<String> = packages(&root).into_iter().collect();
    users.retain(|package| {
        package != TENANTS_CLIENT && linked_packages(&root, package).contains(TENANTS_CLIENT)
    });
    let listed = BTreeSet::from(USERS_OF_THE_CLIENT.map(String::from));
    assert_eq!(users, listed, "a package that rents nothing uses the crates in `crates/accounts`");
}

#[test]
fn rules_link_no_network() {
    let root = iono_testkit::repo_root().unwrap();
    let network_of = |package: &str| -> Vec<&str> {
        let linked = linked_libraries(&root, package);
        NETWORK_LIBRARIES.into_iter().filter(|library| linked.contains(*library)).collect()
    };
    assert_eq!(network_of("provider/node"), NETWORK_LIBRARIES, "the search misses libraries");
    let rules = crates_of_rules(&root);
    assert!(rules.len() > 5, "only {rules:?} were found");
    for package in rules {
        assert_eq!(network_of(&package), [""; 0], "{package} links a network");
    }
}

#[test]
fn there_is_one_http_server_and_one_library_for_schemas() {
    let root = iono_testkit::repo_root().unwrap();
    for package in packages(&root) {
        let libraries = listed_libraries(&root, &package);
        for duplicate in ["axum-server", "utoipa"] {
            assert!(!libraries.contains(&duplicate.to_owned()), "{package} uses {duplicate}");
        }
        let has_only_mocks = ["bench", "e2e", "crates/dev/testkit"].contains(&package.as_str());
        let serves_by_itself = sources(&root.join(&package).join("src")).contains("axum::serve(");
        assert!(has_only_mocks || !serves_by_itself, "{package} does not serve with `iono_http::Server`");
    }
}
