#![allow(clippy::unwrap_used)]

use super::*;

fn console(lines: &str) -> Vec<ShownCommand> {
    let steps = parse(&format!("```console run\n{lines}\n```\n")).unwrap();
    let command = |step: Step| match step.action {
        Action::Command(command) => command,
        other => panic!("{other:?} is no command"),
    };
    steps.into_iter().map(command).collect()
}

#[test]
fn a_console_block_is_split_into_commands_and_their_output() {
    let cases: [(&str, &[(&str, &str)]); 8] = [
        ("$ a", &[("a", "")]),
        ("$ a\none\n\ntwo\n$ b\nthree", &[("a", "one\n\ntwo"), ("b", "three")]),
        ("$ a \\\n  --flag\none", &[("a \\\n  --flag", "one")]),
        ("$ cat <<EOF\n$ inside\nEOF\none", &[("cat <<EOF\n$ inside\nEOF", "one")]),
        ("$ cat <<'END' \\\n  > file\ntext\nEND", &[("cat <<'END' \\\n  > file\ntext\nEND", "")]),
        ("$ cat <<<word\nword", &[("cat <<<word", "word")]),
        ("$ echo $((1 << 3))\n8", &[("echo $((1 << 3))", "8")]),
        ("$ price\n$0.05 an hour", &[("price", "$0.05 an hour")]),
    ];
    for (lines, expected) in cases {
        let commands = console(lines);
        let found: Vec<(&str, &str)> =
            commands.iter().map(|command| (command.text.as_str(), command.output.as_str())).collect();
        assert_eq!(found, expected, "{lines}");
    }
}

#[test]
fn a_command_tells_whether_it_waits_and_whether_it_fails() {
    // The lines, whether the command runs in the background, and whether it has to fail.
    let cases = [
        ("$ serve &\nlistening", true, false),
        ("$ a && b", false, false),
        ("$ a\nsending\nerror: no funds", false, true),
        ("$ a\nno error was found", false, false),
    ];
    for (lines, in_background, fails) in cases {
        let command = &console(lines)[0];
        assert_eq!(command.runs_in_background(), in_background, "{lines}");
        assert_eq!(command.shows_an_error(), fails, "{lines}");
    }
}

#[test]
fn steps_know_their_line_and_section_and_other_blocks_are_left_alone() {
    let page = "\
```sh run
first
```
## Files
```sh
## not a heading
```
### Below
1. Save this:
   ```yaml file=app/deploy.yaml
   a:
     b: 1
   ```
";
    let script = Action::Script("first".to_owned());
    let file = Action::WriteFile { path: "app/deploy.yaml".to_owned(), content: "a:\n  b: 1\n".to_owned() };
    let expected = [
        Step { line: 2, section: String::new(), action: script },
        Step { line: 11, section: "Files".to_owned(), action: file },
    ];
    assert_eq!(parse(page).unwrap(), expected);
}

#[test]
fn a_malformed_block_is_refused_with_its_line() {
    let cases = [
        ("```sh run\na", "it never ends"),
        ("```console run\noutput\n```", "does not begin with `$ `"),
        ("```console run\n$ a \\\n```", "ends with `\\`"),
        ("```console run\n$ cat <<EOF\ntext\n```", "lacks the line `EOF`"),
        ("```python run\nprint()\n```", "`python` cannot be run"),
        ("```toml file=../a.toml\n```", "not in the reader's folder"),
        ("```toml file=/a.toml\n```", "not in the reader's folder"),
    ];
    for (block, reason) in cases {
        let error = format!("{:#}", parse(&format!("# Title\n{block}")).unwrap_err());
        assert!(error.starts_with("the block at line 2") && error.contains(reason), "{error}");
    }
}
