use iono_time::HOUR;

use super::*;

#[test]
fn an_outage_is_told_from_a_refusal() {
    for (message, is_outage) in [
        ("toomanyrequests: You have reached your unauthenticated pull rate limit.", true),
        ("unexpected status from HEAD request to https://r.example/v2/a: 429 Too Many Requests", true),
        ("received unexpected HTTP status: 503 Service Unavailable", true),
        ("Get https://r.example/v2/: EOF", true),
        ("dial tcp 192.0.2.1:443: connect: connection refused", true),
        ("dial tcp: lookup r.example: no such host", false),
        ("manifest for toomanyrequests:429 not found: manifest unknown", false),
        ("unauthorized: authentication required", false),
        ("x509: certificate signed by unknown authority", false),
    ] {
        assert_eq!(is_outage_message(message), is_outage, "{message}");
    }
}

#[test]
fn a_wait_is_read_as_seconds_or_a_date_and_has_a_limit() {
    for (text, seconds) in [
        ("120", Some(120)),
        ("18446744073709551615", Some(6 * HOUR)),
        ("Thu, 01 Jan 1970 00:03:00 GMT", Some(80)),
        ("Thu, 01 Jan 1970 00:01:00 GMT", None),
        ("-1", None),
        ("soon", None),
    ] {
        let headers = HeaderMap::from_iter([(RETRY_AFTER, text.parse().unwrap())]);
        assert_eq!(retry_after(&headers, 100), seconds.map(Duration::from_secs), "{text}");
    }
}
