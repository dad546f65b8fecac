//! Passes the commit to the crate, in the variable `IONO_BUILD`.

use std::path::Path;
use std::process::Command;

/// Git's data, relative to this package. `cargo install --git` has it in its own checkout too. Naming it keeps Git from
/// finding another repository above a source tree that has none.
const GIT_FOLDER: &str = "../../../.git";

/// Git changes one of these when another commit is checked out or made. A repository has either of the last two.
const PLACES_OF_HEAD: [&str; 3] = ["HEAD", "refs/heads", "reftable"];

fn main() {
    println!("cargo::rerun-if-changed=build.rs");

    // Other builds do not look at Git, so that a commit does not make them compile every program again.
    let is_release = std::env::var("PROFILE").is_ok_and(|profile| profile == "release");
    if !is_release {
        println!("cargo::rustc-env=IONO_BUILD=development build");
        return;
    }

    rerun_when_head_moves();
    match rev_parse(&["--short=8", "HEAD"]) {
        Some(commit) => println!("cargo::rustc-env=IONO_BUILD={commit}"),
        None => {
            println!("cargo::warning=`--version` will name no commit: install Git, and build from a clone");
            println!("cargo::rustc-env=IONO_BUILD=unknown commit");
        }
    }
}

fn rerun_when_head_moves() {
    for place in PLACES_OF_HEAD {
        let Some(path) = rev_parse(&["--git-path", place]) else { continue };
        // Cargo would take a missing file for a change in every build.
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
}

/// The line that `git rev-parse` prints; `None` if Git or the repository is missing.
fn rev_parse(arguments: &[&str]) -> Option<String> {
    let mut git = Command::new("git");
    git.args(["--git-dir", GIT_FOLDER, "rev-parse"]);
    git.args(arguments);
    let output = git.output().ok()?;
    if !output.status.success() {
        return None;
    }
    let line = String::from_utf8(output.stdout).ok()?;
    Some(line.trim().to_owned())
}
