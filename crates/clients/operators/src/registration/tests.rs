use super::*;

#[test]
fn endpoints_are_addresses_that_others_can_post_to() {
    for good in ["", "http://operator.example:7300", "https://operator.example/quorum"] {
        assert_eq!(Endpoint::new(good.to_owned()).unwrap().as_str(), good);
    }
    let long = format!("http://{}.example", "x".repeat(256));
    for bad in
        ["operator.example", "ftp://operator.example", "http://a.example/?b=c", "http://a:b@c.example", &long]
    {
        assert_eq!(Endpoint::new(bad.to_owned()).unwrap_err().kind, ErrorKind::Usage, "{bad}");
    }
}
