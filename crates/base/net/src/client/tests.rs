use super::*;

#[test]
fn a_client_is_an_ipv4_address_or_an_ipv6_network() {
    let cases = [
        ("192.0.2.1", "192.0.2.1"),
        ("::ffff:192.0.2.1", "192.0.2.1"),
        ("2001:db8:0:1:a:b:c:d", "2001:db8:0:1::"),
        ("2001:db8:0:2::1", "2001:db8:0:2::"),
    ];
    for (address, client) in cases {
        assert_eq!(client_of(address.parse().unwrap()).to_string(), client);
    }
}
