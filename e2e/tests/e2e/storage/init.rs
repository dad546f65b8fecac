//! What `init` of a holder, an exit and an indexer prints can be pasted as it is.

use std::path::Path;

use iono_e2e::Iono;
use iono_host::config::template::TEMPLATE;
use iono_host::config::{Config, Role};
use iono_testkit::{Program, Settings, Setup, binary};
use serde_json::{Value, json};
use tokio::process::Command;

/// The lines that a daemon's `init` prints for pasting, and its endpoint.
struct Printed {
    to_paste: String,
    endpoint: String,
}

async fn run_init(program: Program, config: &Path, options: &[&str]) -> String {
    let mut command = Command::new(binary(program.name()).unwrap());
    let output = command.arg("--config").arg(config).arg("init").args(options).output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

async fn init(program: Program) -> Printed {
    let folder = tempfile::tempdir().unwrap();
    let config = folder.path().join("config.toml");
    let path = folder.path().display();
    let keys = format!("keys.hot_key = '{path}/key.json'\nkeys.passphrase_file = '{path}/passphrase'");
    Settings::new(program, Setup::SingleDaemon).unwrap().with(&keys).unwrap().write(&config).unwrap();

    let text = run_init(program, &config, &[]).await;
    let document: Value = serde_json::from_str(&run_init(program, &config, &["--json"]).await).unwrap();
    // A reader pastes all that follows the sentence which ends with a colon.
    let (_, to_paste) = text.rsplit_once(":\n").unwrap();
    Printed { to_paste: to_paste.to_owned(), endpoint: document["endpoint"].as_str().unwrap().to_owned() }
}

#[tokio::test]
async fn a_provider_takes_the_lines_of_a_holder_and_of_an_exit_together() {
    let holder = init(Program::Holder).await;
    let exit = init(Program::Exit).await;

    let header = "\n[services]\n";
    let edited = TEMPLATE.replace(header, &format!("{header}{}{}", holder.to_paste, exit.to_paste));
    let config = Config::parse(Role::Provider, "provider.toml", &edited, [], &[]).unwrap();

    assert_eq!(config.services.storage, Some(holder.endpoint));
    assert_eq!(config.services.vpn, Some(exit.endpoint));
}

#[tokio::test]
async fn the_line_of_an_indexer_is_a_whole_command() {
    let indexer = init(Program::Indexer).await;
    let mut words: Vec<&str> = indexer.to_paste.split_whitespace().collect();
    assert_eq!(words.remove(0), "iono");
    assert!(words.contains(&indexer.endpoint.as_str()), "{words:?}");

    // The home is empty, so a command that is understood gets as far as to miss a network.
    let home = tempfile::tempdir().unwrap();
    words.push("--json");
    let output = Iono::new(home.path()).unwrap().output(&words).await.unwrap();
    let document: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(document["error"]["code"], json!("setup"), "{document}");
}
