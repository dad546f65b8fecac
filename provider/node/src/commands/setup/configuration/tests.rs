use super::*;

#[test]
fn a_domain_follows_from_a_name_or_from_the_loopback() {
    for (host, domain) in [
        ("node.example", Some("apps.node.example")),
        ("127.0.0.1", Some("provider.localhost")),
        ("[::1]", Some("provider.localhost")),
        ("203.0.113.7", None),
    ] {
        assert_eq!(domain_of(&Host::parse(host).unwrap()).as_deref(), domain, "{host}");
    }
}

#[test]
fn a_tenth_of_the_free_disk_is_not_offered() {
    for (free_mib, offered) in [(102_400, "90Gi"), (2_000, "1Gi"), (1_000, "900Mi")] {
        assert_eq!(storage_to_offer(free_mib), offered, "{free_mib}");
    }
}
