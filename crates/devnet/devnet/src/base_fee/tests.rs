use super::*;

#[test]
fn a_fee_is_read_and_written_in_gwei() {
    let cases = [("5", 5_000_000_000), ("0.005", 5_000_000), ("0.000000001", 1), ("10000", BaseFee::MAX.wei)];
    for (text, wei) in cases {
        assert_eq!(text.parse(), Ok(BaseFee { wei }));
        assert_eq!(BaseFee { wei }.to_string(), text);
    }
}

#[test]
fn what_is_no_fee_is_refused() {
    for text in ["", "0", "-1", "0.0000000001", "10000.1", "5000000000", "5gwei", "cheap"] {
        assert!(text.parse::<BaseFee>().is_err(), "{text}");
    }
}
