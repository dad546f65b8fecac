use super::*;

#[test]
fn grants_are_few_short_and_for_public_addresses() {
    let public = IpAddr::from([45, 0, 0, 2]);
    let private = IpAddr::from([10, 213, 0, 2]);
    let mut rpcs = FreeRpcs::default();
    assert!(rpcs.grant(&[public; MAX_RPC_ADDRESSES + 1], Timestamp::EPOCH).is_err());
    let mut now = Timestamp::EPOCH;
    for _ in 0..MAX_GRANTS {
        assert!(rpcs.grant(&[private, public], now).is_ok());
        now += GRANT_TIME;
        assert_eq!(rpcs.addresses_at(now - Duration::from_secs(1)), [public]);
        assert!(rpcs.addresses_at(now).is_empty());
    }
    assert!(rpcs.grant(&[public], now).is_err());
    assert!(rpcs.addresses_at(now).is_empty());
}
