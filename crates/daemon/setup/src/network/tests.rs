use super::*;

#[test]
fn the_machines_addresses_are_read_from_the_table_of_routes() {
    let routes = "Main:
  +-- 0.0.0.0/0 3 0 5
     |-- 0.0.0.0
        /0 universe UNICAST
        |-- 127.0.0.0
           /8 host LOCAL
        |-- 127.0.0.1
           /32 host LOCAL
        |-- 203.0.113.7
           /32 host LOCAL
        |-- 203.0.113.255
           /32 link BROADCAST
";
    assert_eq!(own_addresses(routes), [Ipv4Addr::LOCALHOST, Ipv4Addr::new(203, 0, 113, 7)]);
}

#[test]
fn a_host_has_neither_a_scheme_nor_a_port() {
    for (text, expected) in [
        ("Node.Example", Some("node.example")),
        ("203.0.113.7", Some("203.0.113.7")),
        ("2001:db8::7", Some("[2001:db8::7]")),
        ("node.example:8443", None),
        ("http://node.example", None),
        ("", None),
    ] {
        let parsed = parse_host(text).ok().map(|host| host.to_string());
        assert_eq!(parsed.as_deref(), expected, "{text}");
    }
}

#[test]
fn a_port_in_use_is_skipped() {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
    let taken = listener.local_addr().unwrap().port();
    assert!(free_loopback(taken).unwrap().port() > taken);
}
