use std::io::Write as _;

use super::*;

fn texts(lines: Vec<LogLine>) -> Vec<String> {
    lines.into_iter().map(|line| format!("{}: {}", line.source, line.text)).collect()
}

#[test]
fn each_whole_line_is_read_once() {
    let home = tempfile::tempdir().unwrap();
    let folder = Folder::new(home.path().to_owned());
    let mut provider = append_to(&folder, "provider-1").unwrap();
    write!(provider, "one\ntwo\nthree\nfo").unwrap();
    writeln!(append_to(&folder, "matchmaker").unwrap(), "running").unwrap();

    let mut logs = Logs::open(&folder, None).unwrap();
    assert_eq!(
        texts(logs.read_new(2).unwrap()),
        ["matchmaker: running", "provider-1: two", "provider-1: three"]
    );
    assert_eq!(logs.read_new(2).unwrap(), []);

    writeln!(provider, "ur").unwrap();
    assert_eq!(texts(logs.read_new(2).unwrap()), ["provider-1: four"]);
}

#[test]
fn an_unknown_name_is_answered_with_the_known_ones() {
    let home = tempfile::tempdir().unwrap();
    let folder = Folder::new(home.path().to_owned());
    append_to(&folder, "matchmaker").unwrap();
    let refusal = Logs::open(&folder, Some("../devnet")).unwrap_err();
    assert_eq!(refusal.hint.unwrap(), "there are: matchmaker");
}
