use super::*;

#[test]
fn only_whole_comment_lines_are_removed() {
    let script = "#!/bin/sh\n\nf() {\n  # Why.\n  echo \"${#1}\" ${1##*-}\n}\n";
    assert_eq!(without_comments(script), "f() {\necho \"${#1}\" ${1##*-}\n}\n");
}

#[test]
fn the_scripts_are_small_and_valid_as_they_are_sent() {
    for command in [runner(), follower()] {
        let script = &command[2];
        assert!(script.len() < 3_000, "{}", script.len());
        let checked = std::process::Command::new("/bin/sh").args(["-n", "-c", script]).status().unwrap();
        assert!(checked.success());
    }
}
