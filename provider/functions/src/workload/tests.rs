use super::*;

/// SS-11.
#[test]
fn a_function_has_ten_requests_a_minute_until_it_is_trusted() {
    let rules = Functions { private_hosts: vec!["own.test".to_owned()], ..Functions::default() };
    let hosts = ["own.test".to_owned(), "example.com".to_owned()];
    assert_eq!(requests_per_minute(&hosts, &rules, false), Some(10));
    assert_eq!(requests_per_minute(&hosts, &rules, true), Some(600));
    assert_eq!(requests_per_minute(&hosts[..1], &rules, false), None);
}
