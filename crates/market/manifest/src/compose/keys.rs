//! The keys of a Compose file that are not translated: which are left out with a warning, and which are refused.

use crate::parse::reader::{Reader, excerpt};
use crate::yaml::{Key, YamlNode};

/// The keys of a service that other modules read.
const TRANSLATED: &str = "build command configs container_name cpus depends_on deploy entrypoint env_file environment \
    expose gpus healthcheck image init mem_limit mem_reservation networks platform ports profiles pull_policy \
    restart scale secrets shm_size stop_grace_period storage_opt tmpfs user volumes working_dir";

/// Keys without which a service still does its work, and what applies in their place.
const LEFT_OUT: [(&str, &str); 7] = [
    ("domainname hostname links", "a service is reached by its name, its `container_name` and its `aliases`"),
    ("annotations attach develop label_file labels logging", "it is for tools on your own machine"),
    ("stdin_open tty", "a service has no terminal; `iono shell` opens one"),
    ("stop_signal", "set STOPSIGNAL in the image"),
    ("dns dns_opt dns_search", "the provider resolves names"),
    ("cap_drop read_only security_opt", "the provider confines all containers alike"),
    (
        "blkio_config cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpuset \
         mem_swappiness memswap_limit oom_kill_disable oom_score_adj pids_limit ulimits",
        "the provider sets such limits by the rented size",
    ),
];

/// Keys that ask for what a lease cannot have.
const REFUSED: [(&str, &str); 10] = [
    ("cap_add credential_spec group_add privileged", "further privileges"),
    ("device_cgroup_rules devices", "devices of the provider's machine"),
    ("network_mode", "the network of the provider's machine or of another container"),
    (
        "cgroup cgroup_parent ipc pid userns_mode uts",
        "namespaces of the provider's machine or of another container",
    ),
    ("external_links extra_hosts mac_address", "addresses or host names of its own choice"),
    ("isolation runtime", "a container runtime of its own choice"),
    ("sysctls", "settings of the kernel"),
    ("models provider use_api_socket", "the provider's Docker or its plugins"),
    ("post_start pre_start pre_stop", "hooks; put them into the entry point"),
    ("volumes_from", "a volume that several containers share"),
];

const ONE_FILE: &str = "only one file is read; `docker compose config --no-path-resolution` merges them";

pub(super) fn check_root(root: &YamlNode, reader: &mut Reader) {
    let known = ["name", "version", "services", "volumes", "networks", "secrets", "configs", "include"];
    reader.compose_keys(root, "Compose file", &known, &[]);
    if let Some(node) = root.get("include") {
        reader.error(node.position, format!("include: {ONE_FILE}"));
    }
    for (_, network) in reader.entries_at(root, "networks") {
        let left_out = [
            "attachable",
            "driver_opts",
            "enable_ipv4",
            "enable_ipv6",
            "external",
            "internal",
            "ipam",
            "labels",
        ];
        reader.compose_keys(network, "networks", &["driver", "name"], &left_out);
    }
}

pub(super) fn check_service(service: &Key, node: &YamlNode, reader: &mut Reader) {
    for (key, value) in reader.entries(node, "service") {
        let name = key.name.as_str();
        let is_in = |names: &str| names.split_whitespace().any(|known| known == name);
        if is_in(TRANSLATED) || name.starts_with("x-") || changes_nothing(name, value, &service.name) {
            continue;
        }
        if let Some((_, instead)) = LEFT_OUT.iter().find(|(names, _)| is_in(names)) {
            reader.warn(key.position, format!("`{name}` is left out: {instead}"));
        } else if let Some((_, feature)) = REFUSED.iter().find(|(names, _)| is_in(names)) {
            reader.error(key.position, format!("{name}: a lease cannot have {feature}"));
        } else if name == "extends" {
            reader.error(key.position, format!("extends: {ONE_FILE}"));
        } else {
            let message = format!("`{}` is no key of a service in a Compose file", excerpt(name));
            reader.error(key.position, message);
        }
    }
}

fn changes_nothing(key: &str, value: &YamlNode, service: &str) -> bool {
    let usual = match key {
        "hostname" => service,
        "privileged" | "read_only" | "stdin_open" | "tty" => "false",
        "network_mode" => "bridge",
        _ => return false,
    };
    value.as_text() == Some(usual)
}
