use serde_json::json;

use super::*;

#[test]
fn a_country_is_two_letters_in_either_case() {
    let cases =
        [("DE", Some("DE")), ("us", Some("US")), ("", None), ("DEU", None), ("ü", None), ("\x1bc", None)];
    for (code, expected) in cases {
        let read = serde_json::from_value::<Country>(json!(code)).ok();
        assert_eq!(json!(read), json!(expected), "{code:?}");
    }
}
