//! The overview of the help, completions and explanations, as the binary writes them.

use crate::person::Person;

#[test]
fn completions_know_every_command() {
    let person = Person::unconfigured();
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let run = person.run(&["completions", shell]);
        assert!(run.code == 0 && run.stdout.contains("send-manifest"), "{shell}: {}", run.stderr);
    }
    assert_eq!(person.json(&["completions", "bash"])["shell"], "bash");
}

#[test]
fn codes_are_explained() {
    let person = Person::unconfigured();
    let codes = person.json(&["explain", "exit-codes"]);
    assert_eq!(codes.as_array().unwrap().len(), 13);
    assert!(person.run(&["explain", "close-reasons"]).stdout.contains("closed by the tenant"));
    person.fails(2, &["explain", "nothing"]);
}

mod smoke {
    use super::*;

    #[test]
    fn the_help_overview_is_unchanged() {
        let run = Person::unconfigured().run(&["--help"]);
        insta::assert_snapshot!("help", run.stdout);
    }
}
