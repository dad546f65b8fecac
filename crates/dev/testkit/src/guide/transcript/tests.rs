#![allow(clippy::unwrap_used)]

use super::*;
use crate::guide::page::{self, Action};

#[test]
fn real_output_takes_the_place_of_what_was_shown() {
    let cases: [(&str, &[&str], &str); 3] = [
        ("```console run\n$ a\nold\n```\ntext\n", &["new\n"], "```console run\n$ a\nnew\n```\ntext\n"),
        ("```console run\n$ a\n$ b\nold\n```\n", &["1\n2\n", ""], "```console run\n$ a\n1\n2\n$ b\n```\n"),
        ("  ```console run\n  $ a\n  ```\n", &["1\n\n2"], "  ```console run\n  $ a\n  1\n\n  2\n  ```\n"),
    ];
    for (page, outputs, expected) in cases {
        let mut differences = Vec::new();
        for (step, printed) in page::parse(page).unwrap().into_iter().zip(outputs) {
            let Action::Command(command) = step.action else { panic!("{step:?} is no command") };
            differences.push(Difference { line: step.line, command, printed: (*printed).to_owned() });
        }
        assert_eq!(with_real_output(page, &differences), expected);
    }
}
