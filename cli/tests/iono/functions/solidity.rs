//! `iono fn contracts`, in projects outside the checkout.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::person::{Person, Run, repository, run};

const CLIENT: &str = "lib/ionosphere/functions/client/FunctionClient.sol";

fn install(project: &Path) -> Run {
    let person = Person::unconfigured();
    run(person.command(&["fn", "contracts"]).current_dir(project).output().unwrap())
}

fn run_script(folder: &Path, script: &str) {
    let mut bash = Command::new("bash");
    bash.args(["-ec", script]).current_dir(folder);
    // Forge would otherwise download a compiler.
    bash.env("FOUNDRY_SOLC", repository("tools/solc"));
    let ended = run(bash.output().unwrap());
    assert_eq!(ended.code, 0, "{script}\n{}{}", ended.stdout, ended.stderr);
}

/// Writes a source that imports each client contract of the repository, so that the package cannot lack one.
fn import_every_contract(project: &Path) {
    let mut lines = vec!["pragma solidity ^0.8.20;".to_owned()];
    for entry in fs::read_dir(repository("contracts/src/functions/client")).unwrap() {
        let name = entry.unwrap().file_name();
        lines.push(format!("import \"ionosphere/functions/client/{}\";", name.display()));
    }
    fs::create_dir_all(project.join("src")).unwrap();
    fs::write(project.join("src/All.sol"), lines.join("\n")).unwrap();
}

#[test]
fn the_package_builds_alone_in_a_foundry_project_and_from_npm() {
    let foundry = tempfile::tempdir().unwrap();
    run_script(foundry.path(), "forge init --empty --offline --no-git");
    let installed = install(foundry.path());
    assert_eq!(installed.code, 0, "{}", installed.stderr);
    assert_eq!(installed.stderr, "");
    import_every_contract(foundry.path());
    run_script(foundry.path(), "forge build && test -f out/PriceConsumer.sol/PriceConsumer.json");

    let npm = tempfile::tempdir().unwrap();
    fs::write(npm.path().join("package.json"), "{}").unwrap();
    let script = format!(
        "package='{}/lib/ionosphere'
     npm pack --offline \"$package\"
     npm install --offline --no-audit ./ionosphere-*.tgz
     diff --recursive \"$package\" node_modules/ionosphere",
        foundry.path().display()
    );
    run_script(npm.path(), &script);
}

#[test]
fn the_package_replaces_itself_but_not_a_clone() {
    let folder = tempfile::tempdir().unwrap();
    let project = folder.path();
    let first = install(project);
    assert!(first.code == 0 && first.stderr.contains("has no foundry.toml"), "{}", first.stderr);

    fs::write(project.join(CLIENT), "outdated").unwrap();
    assert_eq!(install(project).code, 0);
    assert!(fs::read_to_string(project.join(CLIENT)).unwrap().contains("contract FunctionClient"));

    let manifest = project.join("lib/ionosphere/package.json");
    fs::write(&manifest, "the clone's").unwrap();
    fs::write(project.join("lib/ionosphere/foundry.toml"), "").unwrap();
    let refused = install(project);
    assert!(refused.code != 0 && refused.stderr.contains("has `foundry.toml`"), "{}", refused.stderr);
    assert_eq!(fs::read_to_string(manifest).unwrap(), "the clone's");
}
