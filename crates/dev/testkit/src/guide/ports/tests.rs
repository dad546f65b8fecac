use super::*;

#[test]
fn only_the_ports_of_a_command_change() {
    let ports = Ports(BTreeMap::from([(8545, 10_001), (7430, 10_002), (7431, 10_003), (1080, 10_004)]));
    let cases = [
        ("iono init --rpc http://127.0.0.1:8545", "iono init --rpc http://127.0.0.1:10001"),
        ("curl a.localhost:7431/ localhost:3000", "curl a.localhost:10003/ localhost:3000"),
        ("echo 8545 example.org:8545 localhost:85450", "echo 8545 example.org:8545 localhost:85450"),
        (
            "iono storage serve --listen 127.0.0.1:7431 &\nwait",
            "iono storage serve --port 10002 --listen 127.0.0.1:10003 &\nwait",
        ),
        ("iono vpn socks &", "iono vpn socks --listen 127.0.0.1:10004 &"),
        ("iono vpn socks --listen 127.0.0.1:0", "iono vpn socks --listen 127.0.0.1:0"),
        ("iono service up", "iono service up"),
    ];
    for (written, run) in cases {
        assert_eq!(ports.apply(written), run);
    }
}
