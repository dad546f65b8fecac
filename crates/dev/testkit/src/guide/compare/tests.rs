use super::matches;

#[test]
fn what_differs_from_run_to_run_is_accepted() {
    let cases = [
        ("", ""),
        ("", "\n"),
        ("lease 1 costs 0.05 DUSD", "lease 12 costs 1,000.5 DUSD"),
        ("account 0xf39Fd6e5", "account 0x70997970C51812dc"),
        ("account 0xf39F…2266", "account 0x70997970C51812dc"),
        ("job 3fa9c2d1 is done", "job 00123456 is done"),
        ("job 3fa9c2d1 is done", "job abcdefab is done"),
        ("ready after 58s", "ready after 1m 5s"),
        ("ends in 1 hour", "ends in 59 minutes"),
        ("took 900ms", "took 1m5s"),
        ("at 2026-01-02 03:04:05", "at 2027-11-12 13:14:15"),
        ("http://127.0.0.1:30001/", "http://127.0.0.1:21400/"),
        ("ID  STATE\n1   open", "ID     STATE\n1000   open\n"),
        ("one\n\ntwo", "one\ntwo"),
    ];
    for (shown, printed) in cases {
        assert!(matches(shown, printed), "{shown:?} should accept {printed:?}");
    }
}

#[test]
fn an_ellipsis_stands_for_what_the_page_leaves_out() {
    let cases = [
        ("…", "", true),
        ("…", "one\ntwo", true),
        ("one\n…\nfour", "one\ntwo\nthree\nfour", true),
        ("one\n  …\ntwo", "one\ntwo", true),
        ("…\ndone\nbye", "done\nagain\ndone\nbye", true),
        ("token: …", "token: Zm9v_YmFy", true),
        ("https://…/l/…", "https://example.org/l/xYz", true),
        ("one\n…", "zero\none", false),
        ("…\none", "one\ntwo", false),
        ("…\ntwo\n…\none\n…", "one\ntwo", false),
        ("token: …", "token: a\nmore", false),
        ("one\ntwo", "one\n…", false),
    ];
    for (shown, printed, expected) in cases {
        assert_eq!(matches(shown, printed), expected, "{shown:?} and {printed:?}");
    }
}

#[test]
fn other_words_and_other_lines_are_differences() {
    let cases = [
        ("", "a warning"),
        ("done", ""),
        ("lease 1 is open", "lease 1 is closed"),
        ("5 DUSD", "5 SPON"),
        ("5 MiB", "5 GiB"),
        ("3 services", "3 seconds"),
        ("lease 1", "lease none"),
        ("one\ntwo", "two\none"),
        ("one", "one\none"),
    ];
    for (shown, printed) in cases {
        assert!(!matches(shown, printed), "{shown:?} should refuse {printed:?}");
    }
}
