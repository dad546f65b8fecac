use super::*;

/// The values of `BID_BLOCKS`, `BLOCK_MILLISECONDS` and `CONFIRM_WINDOW` on a chain with this block time.
fn windows(block_seconds: u64, given: &[(&str, &str)]) -> Result<Vec<String>> {
    let mut parameters = Parameters::default();
    for (name, value) in given {
        parameters.set(name, value, Origin::Plan);
    }
    follow_block_time(&mut parameters, Some(Duration::from_secs(block_seconds)))?;
    Ok(parameters.variables().map(|(_, value)| value.to_owned()).collect())
}

#[test]
fn windows_that_are_not_given_follow_the_block_time() {
    assert_eq!(windows(2, &[]).unwrap(), ["5", "2000", "60"]);
    assert_eq!(windows(30, &[("BID_BLOCKS", "3")]).unwrap(), ["3", "30000", "120"]);
    assert!(windows(30, &[("CONFIRM_WINDOW", "60")]).unwrap_err().hint.unwrap().contains("120 or more"));
    assert!(windows(0, &[("CONFIRM_WINDOW", "5")]).unwrap_err().hint.unwrap().contains("15 or more"));
}

#[test]
fn the_start_block_comes_from_the_logs_or_the_simulation_or_the_earlier_book() {
    let cases = [(Some(7), 5, Some(3), 7), (None, 5, Some(3), 5), (None, 0, Some(3), 3), (None, 0, None, 0)];
    for (in_logs, simulated, in_earlier_book, expected) in cases {
        assert_eq!(start_block(in_logs, simulated, in_earlier_book), expected);
    }
}

#[test]
fn a_block_time_far_from_the_measured_one_gets_a_warning() {
    for (milliseconds, is_doubted) in [(0, false), (1, true), (500, true), (900, false), (12_000, true)] {
        let mut parameters = Parameters::default();
        parameters.set("BLOCK_MILLISECONDS", milliseconds, Origin::Plan);
        let doubt = doubt_about_block_time(&parameters, Duration::from_secs(1));
        assert_eq!(doubt.is_some(), is_doubted, "{milliseconds}: {doubt:?}");
    }
}
