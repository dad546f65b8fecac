//! The installer with another root folder, and the systemd unit: its user needs no files of `/etc/ionosphere`
//! except the unit's credentials.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Output;

use alloy::primitives::U256;
use iono_bindings::IOperatorSets;
use iono_identity::{Passphrase, bls_keystore, keystore};
use iono_testkit::installed_unit::{self, InstalledUnit};
use iono_testkit::{Devnet, free_port};

fn install(root: &Path) -> Output {
    installed_unit::install("slark", Path::new(env!("CARGO_BIN_EXE_slark")), root).unwrap()
}

fn mode(path: &Path) -> u32 {
    path.metadata().unwrap().permissions().mode() & 0o777
}

#[test]
fn installs_and_upgrades_without_touching_configuration_and_keys() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    install(root);
    let etc = root.join("etc/ionosphere");
    let (config, key) = (etc.join("slark.toml"), etc.join("slark-bls.json"));
    assert_eq!((mode(&etc), mode(&config), mode(&key)), (0o700, 0o600, 0o600));
    assert!(root.join("etc/systemd/system/slark.service").is_file());
    assert!(root.join("usr/share/bash-completion/completions/slark").metadata().unwrap().len() > 1_000);
    let text = std::fs::read_to_string(&config).unwrap();
    assert!(text.contains("= \"/etc/ionosphere/slark-bls.json\""), "{text}");

    let mine = format!("# mine\n{text}");
    std::fs::write(&config, &mine).unwrap();
    let before = std::fs::read(&key).unwrap();
    let text = String::from_utf8_lossy(&install(root).stdout).into_owned();
    assert_eq!((std::fs::read_to_string(&config).unwrap(), std::fs::read(&key).unwrap()), (mine, before));
    assert!(root.join("usr/local/bin/slark.previous").is_file());
    assert!(text.contains("slark check"), "{text}");
}

#[tokio::test]
async fn the_units_user_can_read_all_that_it_needs() {
    let net = Devnet::start().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    let root = &dir.path().join("root");
    install(root);
    let etc = root.join("etc/ionosphere");
    let config = std::fs::read_to_string(etc.join("slark.toml")).unwrap();
    let listen = format!("127.0.0.1:{}", free_port().unwrap());
    let config = config.replace("# listen = \"0.0.0.0:7400\"", &format!("listen = \"{listen}\""));
    std::fs::write(etc.join("slark.toml"), config.replace("http://127.0.0.1:8545", &net.anvil.url()))
        .unwrap();
    std::fs::copy(net.book_path(), etc.join("addresses.json")).unwrap();
    let passphrase = std::fs::read_to_string(etc.join("slark-bls.passphrase")).unwrap();
    let secret = bls_keystore::open(&etc.join("slark-bls.json"), &Passphrase::new(passphrase.trim())).await;
    net.slark_operator(&net.anvil.key(6), &secret.unwrap()).await.unwrap();
    let announce = IOperatorSets::announceCall { operator: U256::ONE, url: format!("http://{listen}") };
    net.send(&net.anvil.key(6), net.book.slark_registry.unwrap(), announce).await.unwrap();
    let hot_key = keystore::address(&etc.join("slark-key.json")).unwrap().unwrap();
    net.anvil.fund(hot_key, 10_u128.pow(18)).await.unwrap();

    let findings = InstalledUnit::read("slark", root, "").unwrap().check(dir.path()).unwrap();
    let named = |name: &str| findings.as_array().unwrap().iter().find(|f| f["name"] == name).unwrap().clone();
    assert_eq!(named("key")["detail"], hot_key.to_string());
    assert!(named("operator")["detail"].as_str().unwrap().contains("from the next era on"), "{findings:#}");
}
