use super::*;

#[test]
fn only_addresses_of_the_internet_are_public() {
    let public = "1.1.1.1 100.63.255.255 100.128.0.0 172.15.255.255 172.32.0.0 223.255.255.255 \
                  2606:4700::1 2001:4860::1 ::ffff:1.1.1.1 64:ff9b::101:101 2002:101:101::";
    let others = "0.0.0.0 10.1.2.3 100.64.0.0 100.127.255.255 127.0.0.2 169.254.1.1 172.16.0.0 172.31.255.255 \
                  192.168.0.1 198.19.0.1 203.0.113.1 224.0.0.1 255.255.255.255 :: ::1 ::10.0.0.1 fc00::1 fd12::1 \
                  fe80::1 ff02::1 ::ffff:127.0.0.1 64:ff9b::a00:1 64:ff9b:1::1 2002:c0a8:1:: 2001::1 2001:db8::1";
    for (addresses, expected) in [(public, true), (others, false)] {
        for address in addresses.split(' ') {
            assert_eq!(address.parse().map(is_public), Ok(expected), "{address}");
        }
    }
}

#[test]
fn a_refusal_is_found_inside_other_errors() {
    let wrapped = io::Error::other(refusal("localhost"));
    assert_eq!(PrivateAddress::cause_of(&wrapped).unwrap().host, "localhost");
    assert_eq!(wrapped.to_string(), "localhost is no public address");
    assert!(PrivateAddress::cause_of(&io::Error::other("another failure")).is_none());
}
