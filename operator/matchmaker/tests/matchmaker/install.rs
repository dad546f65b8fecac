//! The installer with another root folder, and the systemd unit: its user needs no files of `/etc/ionosphere`
//! except the unit's credentials.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Output;

use alloy::primitives::hex;
use iono_bls::SecretKey;
use iono_identity::{Passphrase, bls_keystore, keystore};
use iono_testkit::Devnet;
use iono_testkit::installed_unit::{self, InstalledUnit};

fn install(root: &Path) -> Output {
    installed_unit::install("matchmaker", Path::new(env!("CARGO_BIN_EXE_matchmaker")), root).unwrap()
}

fn mode(path: &Path) -> u32 {
    path.metadata().unwrap().permissions().mode() & 0o777
}

#[test]
fn installs_and_upgrades_without_touching_the_configuration() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    install(root);
    let etc = root.join("etc/ionosphere");
    let config = etc.join("matchmaker.toml");
    assert_eq!((mode(&etc), mode(&config)), (0o700, 0o600));
    assert!(root.join("etc/systemd/system/matchmaker.service").is_file());
    assert!(root.join("usr/share/bash-completion/completions/matchmaker").metadata().unwrap().len() > 1_000);

    let mine = format!("# mine\n{}", std::fs::read_to_string(&config).unwrap());
    std::fs::write(&config, &mine).unwrap();
    let text = String::from_utf8_lossy(&install(root).stdout).into_owned();
    assert_eq!(std::fs::read_to_string(&config).unwrap(), mine);
    assert!(root.join("usr/local/bin/matchmaker.previous").is_file());
    assert!(text.contains("matchmaker check"), "{text}");
}

#[tokio::test]
async fn the_units_user_can_read_all_that_it_needs() {
    let net = Devnet::start().await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    let root = &dir.path().join("root");
    install(root);
    let etc = root.join("etc/ionosphere");
    let config = std::fs::read_to_string(etc.join("matchmaker.toml")).unwrap();
    std::fs::write(etc.join("matchmaker.toml"), config.replace("http://127.0.0.1:8545", &net.anvil.url()))
        .unwrap();
    std::fs::copy(net.book_path(), etc.join("addresses.json")).unwrap();
    std::fs::write(etc.join("matchmaker-key.passphrase"), "secret\n").unwrap();
    let key = hex::encode(net.anvil.key(5).to_bytes());
    keystore::import_key(&etc.join("matchmaker-key.json"), &key, &Passphrase::new("secret")).await.unwrap();

    let secret = SecretKey::derive(&[1; 32]);
    net.operator(&net.anvil.key(6), &secret, 10_000).await.unwrap();
    std::fs::write(etc.join("operator-bls.passphrase"), "bls secret\n").unwrap();
    bls_keystore::store(&etc.join("operator-bls.json"), secret, &Passphrase::new("bls secret"))
        .await
        .unwrap();

    // An operator's drop-in adds two credentials.
    let drop_in = include_str!("../../../../deploy/systemd/matchmaker-operator.conf");
    let findings = InstalledUnit::read("matchmaker", root, drop_in).unwrap().check(dir.path()).unwrap();
    let named = |name: &str| findings.as_array().unwrap().iter().find(|f| f["name"] == name).unwrap().clone();
    assert_eq!(named("key")["detail"], net.anvil.key(5).address().to_string());
    assert_eq!(named("gas money")["ok"], true);
    assert!(named("operator")["detail"].as_str().unwrap().contains("from the next era on"), "{findings:#}");
}
