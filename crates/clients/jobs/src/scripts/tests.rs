use super::fake_node::FakeNode;
use super::*;
use crate::follower_response::{Cause, FollowerResponse, RunState};

#[test]
fn only_whole_comment_lines_are_removed() {
    let script = "#!/bin/sh\n\nf() {\n  # Why.\n  echo \"${#1}\" ${1##*-}\n}\n";
    assert_eq!(without_comments(script), "f() {\necho \"${#1}\" ${1##*-}\n}\n");
}

#[test]
fn the_scripts_are_small_and_valid_as_they_are_sent() {
    for (command, max_bytes) in
        [(runner(), 8_000), (follower(), 3_000), (stop(0, 0), 3_000), (snapshot(0, "", ""), 4_000)]
    {
        let script = &command[2];
        assert!(script.len() < max_bytes, "{}", script.len());
        let checked = std::process::Command::new("/bin/sh").args(["-n", "-c", script]).status().unwrap();
        assert!(checked.success());
    }
}

fn exited(code: u8) -> RunState {
    RunState::Exited { code, has_outputs: false }
}

#[test]
fn a_run_waits_for_its_checkpoint_and_never_gets_that_of_another_task() {
    let node = FakeNode::start("", "ls state");
    assert_eq!(node.ask(0).state, RunState::LacksCheckpoint);
    node.write("restore/step", "6");
    assert_eq!(node.run_to_end(0).stdout, b"step\n");
    let second = node.run_to_end(1);
    assert_eq!(second.state, exited(0));
    assert_eq!(second.stdout, b"");
}

#[test]
fn a_node_that_is_taken_over_starts_no_run_of_its_earlier_client() {
    let node = FakeNode::start("", "echo ran >> runs");
    node.write("first-run", "100\n");
    node.run_to_end(100);
    node.write("restored-1", "");
    assert_eq!(node.ask(1).state, RunState::TakenOver);
    node.run_to_end(101);
    assert_eq!(node.read("work/runs"), "ran\nran\n");
    assert_eq!(node.read("current"), "101 0 0\n");
}

#[test]
fn the_setup_runs_until_it_has_succeeded_once() {
    let node = FakeNode::start("echo setup; [ -e tried ] || { touch tried; exit 3; }", "echo task");
    for (run, code, cause, stdout, stderr) in [
        (0, 3, Some(Cause::Setup), "", "setup\n"),
        (1, 0, None, "task\n", "setup\n"),
        (2, 0, None, "task\n", ""),
    ] {
        let expected =
            FollowerResponse { state: exited(code), cause, stdout: stdout.into(), stderr: stderr.into() };
        assert_eq!(node.run_to_end(run), expected);
    }
}

#[test]
fn only_a_new_kill_by_the_kernel_is_a_lack_of_memory() {
    let node = FakeNode::start("", "echo oom_kill 1 > ../memory.events; exit 137");
    node.write("memory.events", "oom_kill 0\n");
    assert_eq!(node.run_to_end(0).cause, Some(Cause::Memory));
    assert_eq!(node.run_to_end(1).cause, None);
}

#[test]
fn a_stop_waits_for_a_handler_that_outlives_the_shell_around_it() {
    let program = r#"trap "sleep 3; echo saved; exit" TERM; echo ready; while true; do sleep 0.1; done"#;
    let node = FakeNode::start("", &format!("setsid sh -c '{program}'; echo after"));
    assert_eq!(node.answer_of(&stop(0, 60)), "unstarted");
    node.run_until_output();
    assert_eq!(node.answer_of(&stop(0, 60)), "ended");
    let answer = node.ask(0);
    assert_eq!(answer.stdout, b"ready\nsaved\n");
    assert_eq!(answer.cause, Some(Cause::Stopped));
}

#[test]
fn a_stop_reaches_a_program_that_has_lost_its_variables() {
    let program = r#"trap "echo saved; exit" TERM; echo ready; while true; do sleep 0.1; done"#;
    let node = FakeNode::start("", &format!("exec env -i /bin/sh -c '{program}'"));
    node.run_until_output();
    assert_eq!(node.answer_of(&stop(0, 60)), "ended");
    assert_eq!(node.ask(0).stdout, b"ready\nsaved\n");
}

#[test]
fn a_stop_kills_what_ignores_it_and_leaves_an_ended_run_alone() {
    for (command, code, cause) in
        [("trap '' TERM; echo ready; sleep 600", 137, Some(Cause::Killed)), ("echo ready", 0, None)]
    {
        let node = FakeNode::start("", command);
        node.run_until_output();
        if cause.is_none() {
            node.run_to_end(0);
        }
        assert_eq!(node.answer_of(&stop(0, 1)), "ended");
        let answer = node.ask(0);
        assert_eq!(answer.state, exited(code));
        assert_eq!(answer.cause, cause);
    }
}

/// It has half a file open when it prints.
const SLOW_WRITER: &str = "exec 6>state/model; echo first >&6; echo ready; sleep 3; echo second >&6; exec 6>&-; while true; do sleep 1; done";

#[test]
fn a_stop_does_not_cut_a_checkpoint() {
    let node = FakeNode::start("", SLOW_WRITER);
    node.run_until_output();
    assert_eq!(node.answer_of(&stop(0, 60)), "ended");
    assert_eq!(node.read("work/state/model"), "first\nsecond\n");
}

#[test]
fn the_end_of_the_container_reaches_the_handler_between_checkpoints_and_is_no_success() {
    let program = format!(r#"trap "sleep 3; echo saved >>state/model; exit 0" TERM; {SLOW_WRITER}"#);
    let mut node = FakeNode::start("", &format!("sh -c '{program}'; echo after"));
    node.run_until_output();
    assert_eq!(node.halt(), Some(143));
    assert_eq!(node.read("work/state/model"), "first\nsecond\nsaved\n");
    assert!(node.path("run-0/halted").exists());
    assert_eq!(node.ask(0).state, RunState::Running);
}

#[test]
fn the_end_of_the_container_leaves_an_ended_run_alone() {
    let mut node = FakeNode::start("", "true");
    node.run_to_end(0);
    assert_eq!(node.halt(), Some(143));
    assert_eq!(node.ask(0).state, exited(0));
}

#[test]
fn a_command_ignores_no_more_signals_than_its_container() {
    let print_ignored = "grep SigIgn /proc/self/status";
    let node = FakeNode::start("", print_ignored);
    let in_task = String::from_utf8(node.run_to_end(0).stdout).unwrap();
    assert_eq!(in_task.trim(), node.answer_of(&shell_command(print_ignored)));
}

#[test]
fn a_snapshot_has_whole_files_and_is_made_only_of_a_changed_checkpoint_that_runs() {
    let node = FakeNode::start("", &format!("exec 7>>state/log; {SLOW_WRITER}"));
    let take = |version: &str| node.answer_of(&snapshot(0, "/job/snapshot-a", version));
    assert_eq!(take("none"), "idle");
    node.run_until_output();
    let answer = take("none");
    let version = answer.strip_prefix("copied ").unwrap_or_else(|| panic!("{answer}"));
    assert_eq!(node.read("snapshot-a/files/model"), "first\nsecond\n");
    assert_eq!(take(version), "unchanged");
    node.answer_of(&stop(0, 60));
    assert_eq!(take("none"), "idle");
}

#[test]
fn a_program_that_writes_elsewhere_is_noticed() {
    let node = FakeNode::start("", "echo 1 > other; echo ready; sleep 600");
    node.run_until_output();
    assert_eq!(node.answer_of(&snapshot(0, "/job/snapshot-a", "none")), "empty");
}

#[test]
fn a_snapshot_follows_what_changes_while_it_is_made() {
    let command = "mkdir state/1; echo 1 > 'state/1/a b'; echo ready
        until [ -e ../snapshot-a/copied ]; do sleep 0.05; done; mv state/1 state/2; sleep 600";
    let node = FakeNode::start("", command);
    node.run_until_output();
    assert!(node.answer_of(&snapshot(0, "/job/snapshot-a", "none")).starts_with("copied"));
    // A busy machine may rename the folder only afterwards. Either way the copy has exactly one.
    let folders: Vec<_> = node.path("snapshot-a/files").read_dir().unwrap().flatten().collect();
    assert_eq!(folders.len(), 1, "{folders:?}");
    assert!(folders[0].path().join("a b").is_file());
}

#[test]
fn a_program_that_never_rests_gets_a_snapshot_too() {
    let node = FakeNode::start("", "while true; do echo whole > state/model; echo step; sleep 0.02; done");
    node.run_until_output();
    assert!(node.answer_of(&snapshot(0, "/job/snapshot-a", "none")).starts_with("copied"));
    assert_eq!(node.read("snapshot-a/files/model"), "whole\n");
}

#[test]
fn a_command_goes_on_if_the_script_that_holds_it_still_has_died() {
    let node = FakeNode::start("", "echo ready; until [ -e go ]; do sleep 0.1; done");
    node.run_until_output();
    node.answer_of(&after_writers("freeze"));
    node.write("work/go", "");
    assert_eq!(node.run_to_end(0).state, exited(0));
}
