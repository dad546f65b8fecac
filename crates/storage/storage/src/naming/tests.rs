use super::*;

#[test]
fn eight_digits_of_a_fund_stand_for_its_vault() {
    let id = B256::repeat_byte(0xab);
    let whole = id.to_string();
    for (text, expected) in [
        ("abababab", true),
        ("0xABABABAB", true),
        (whole.as_str(), true),
        ("abababa", false),
        ("0xababab", false),
        ("abababac", false),
        ("", false),
    ] {
        assert_eq!(abbreviates(text, id), expected, "{text}");
    }
}
