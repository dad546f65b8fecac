//! Small pages, run by a real bash.
#![allow(clippy::unwrap_used)]

use super::*;

fn guide(text: &str) -> Guide {
    Guide::from_text("example.md", text.to_owned()).unwrap()
}

#[tokio::test]
async fn blocks_share_one_shell_and_each_runs_once() {
    let mut guide = guide(
        "## First
```sh run
name=YOUR_NAME
mkdir project
cd project
```
## Second
```text file=notes/greeting
hello
```
```console run
$ echo \"$(cat notes/greeting) $name\" >&2
hello YOUR_NAME
$ echo \"$PWD $IONO_HOME\"
/home/you/project /home/you/.config/iono
$ echo 'error: no funds'; false
error: no funds
```",
    );
    guide.value("YOUR_NAME", "world").unwrap();
    guide.run_section("First").await.unwrap();
    assert!(guide.run_all().await.unwrap().starts_with("hello world\n"));
    assert!(guide.check("false\necho unreachable").await.is_err());
    assert_eq!(guide.check("echo $name").await.unwrap(), "world\n");
}

#[tokio::test]
async fn a_failure_says_where_and_what_was_printed() {
    let cases: [(&str, &[&str]); 6] = [
        (
            "console run\n$ echo one\n$ echo two\nthree",
            &["example.md:2", "$ echo one\none", "$ echo two\ntwo"],
        ),
        (
            "console run\n$ echo one\n$ echo two; false",
            &["example.md:3: the command failed", "$ echo one\none"],
        ),
        ("console run\n$ echo error\nerror", &["but the command succeeded"]),
        ("console run\n$ echo bye; exit", &["the shell has ended", "bye"]),
        ("sh run\ntest 1 = 2\ntrue", &["failed with status 1: test 1 = 2"]),
        ("sh run\necho YOUR_NAME", &["no value for YOUR_NAME"]),
    ];
    for (block, parts) in cases {
        let error = guide(&format!("```{block}\n```")).run_all().await.unwrap_err().to_string();
        for part in parts {
            assert!(error.contains(part), "{part:?} is not in:\n{error}");
        }
    }
}

#[tokio::test]
async fn a_program_in_the_background_is_waited_for_and_ends_with_the_guide() {
    let mut guide = guide("```console run\n$ (sleep 0.2; echo ready; exec sleep 600) &\nready\n```");
    guide.run_all().await.unwrap();
    let process_id = guide.check("echo $!").await.unwrap();
    // A process that has ended has no program, even while nobody has collected its status.
    let program = format!("/proc/{}/exe", process_id.trim());
    assert!(Path::new(&program).exists());

    drop(guide);
    let has_ended = || std::future::ready((!Path::new(&program).exists()).then_some(()));
    eventually("the program's end", BACKGROUND_TIMEOUT, has_ended).await.unwrap();
}
